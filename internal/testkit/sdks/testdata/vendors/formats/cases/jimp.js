import { Jimp } from "jimp";

export default async (input) => (await Jimp.read(Buffer.from(await input("photo.jpg")))).resize({ w: 200 }).getBuffer("image/png");
