import bwip from "bwip-js";

export default () => bwip.toBuffer({ bcid: "gs1-128", text: "(01)09521234543213(3103)000123", scale: 3, includetext: true });
