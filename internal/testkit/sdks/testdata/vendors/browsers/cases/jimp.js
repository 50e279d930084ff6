import "jimp";

export default () => new globalThis.Jimp(4, 2, 0xff0000ff).resize(2, 1).getPixelColor(1, 0).toString(16);
