// Packages such as unzipper require the client for an optional feature. That must not change the build that the plugin imports.
module.exports = () => require("@aws-sdk/client-s3");
