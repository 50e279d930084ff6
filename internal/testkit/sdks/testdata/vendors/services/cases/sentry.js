import * as Sentry from "@sentry/node";

export default async (api) => {
  const sent = [];
  Sentry.init({ dsn: `${api.replace("//", "//key@")}/1`, sendClientReports: false });
  Sentry.getClient().on("afterSendEvent", (event, { statusCode }) => sent.push([event.exception.values[0].value, event.tags, statusCode]));
  await Sentry.withScope(async (scope) => {
    scope.setTag("order", "7");
    await new Promise((resolve) => setTimeout(resolve));
    Sentry.captureException(new Error("no stock"));
  });
  return [await Sentry.flush(30000), sent];
};
