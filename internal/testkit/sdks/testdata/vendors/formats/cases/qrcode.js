import QRCode from "qrcode";

export default () => QRCode.toBuffer("https://example.com/tickets/0b7e2d5c-52f1-4c0e-9d57-1f0a6c3e8b44", { width: 300 });
