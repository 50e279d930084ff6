// The deprecated module that packages such as graceful-fs still require.
export { constants as default } from "../fs/constants";
