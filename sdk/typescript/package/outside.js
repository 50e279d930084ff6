/** @param {string} what */
export const onlyInPlugin = (what) => () => {
  throw new Error(`${what} runs only in a plugin; test it through startDev of "parley/testing"`);
};
