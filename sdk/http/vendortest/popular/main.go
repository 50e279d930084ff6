// Command popular uses ten widely used libraries.
package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/elastic/go-elasticsearch/v7"
	"github.com/getsentry/sentry-go"
	"github.com/gocolly/colly/v2"
	"github.com/golang-jwt/jwt/v5"
	"github.com/hashicorp/go-retryablehttp"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/sendgrid/sendgrid-go"
	"github.com/sendgrid/sendgrid-go/helpers/mail"
	"github.com/slack-go/slack"
	"github.com/spf13/viper"
	"golang.org/x/net/http2"
	"golang.org/x/oauth2/clientcredentials"

	"parley/sdk/http/vendortest/internal/dispatch"
)

func init() {
	dispatch.Handle(map[string]dispatch.Use{
		"slack": useSlack, "retryablehttp": useRetryableHTTP, "oauth2": useOAuth2, "minio": useMinIO, "sentry": useSentry, "sendgrid": useSendGrid,
		"elasticsearch": useElasticsearch, "colly": useColly, "viper": useViper, "jwt": useJWT, "http2": useHTTP2,
	})
}

func main() {}

func readAll(body io.ReadCloser) (string, error) {
	text, err := io.ReadAll(body)
	return string(text), errors.Join(err, body.Close())
}

func bodyOf(resp *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	return readAll(resp.Body)
}

func useSlack(_ context.Context, api string) (string, error) {
	channel, _, err := slack.New("token", slack.OptionAPIURL(api+"/")).PostMessage("C17", slack.MsgOptionText("Hello", false))
	return channel, err
}

func useRetryableHTTP(_ context.Context, api string) (string, error) {
	return bodyOf(retryablehttp.Get(api + "/flaky"))
}

func useOAuth2(ctx context.Context, api string) (string, error) {
	config := clientcredentials.Config{ClientID: "shop", ClientSecret: "secret", TokenURL: api + "/token"}
	return bodyOf(config.Client(ctx).Get(api + "/authorization"))
}

func useMinIO(ctx context.Context, api string) (string, error) {
	keys := credentials.NewStaticV4(os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"), "")
	client, err := minio.New(strings.TrimPrefix(api, "https://"), &minio.Options{Creds: keys, Secure: true, Region: "eu-north-1"})
	if err != nil {
		return "", err
	}
	if err := os.WriteFile("/tmp/upload", []byte("uploaded"), 0o600); err != nil {
		return "", err
	}
	if _, err := client.FPutObject(ctx, "bucket", "upload", "/tmp/upload", minio.PutObjectOptions{}); err != nil {
		return "", err
	}
	object, err := client.GetObject(ctx, "bucket", "upload", minio.GetObjectOptions{})
	if err != nil {
		return "", err
	}
	return readAll(object)
}

func useSentry(_ context.Context, api string) (string, error) {
	if err := sentry.Init(sentry.ClientOptions{Dsn: strings.Replace(api, "//", "//key@", 1) + "/1"}); err != nil {
		return "", err
	}
	sentry.CaptureException(errors.New("out of stock"))
	sentry.Flush(time.Minute)
	return bodyOf(http.Get(api + "/sentry-events"))
}

func useSendGrid(_ context.Context, api string) (string, error) {
	client := sendgrid.NewSendClient("key")
	client.BaseURL = api + "/v3/mail/send"
	kim := mail.NewEmail("Kim", "kim@example.com")
	resp, err := client.Send(mail.NewSingleEmail(kim, "Welcome", kim, "Hello", "<p>Hello</p>"))
	if err != nil {
		return "", err
	}
	return resp.Body, nil
}

func useElasticsearch(_ context.Context, _ string) (string, error) {
	client, err := elasticsearch.NewDefaultClient()
	if err != nil {
		return "", err
	}
	resp, err := client.Index("orders", strings.NewReader(`{"id":17}`))
	if err != nil {
		return "", err
	}
	return readAll(resp.Body)
}

func useColly(_ context.Context, api string) (link string, err error) {
	collector := colly.NewCollector()
	collector.OnHTML("a[href]", func(e *colly.HTMLElement) { link = e.Attr("href") })
	err = collector.Visit(api + "/page")
	return link, err
}

func useViper(context.Context, string) (string, error) {
	viper.SetConfigName("settings")
	viper.AddConfigPath("/etc/shop/")
	viper.AddConfigPath("$HOME/.shop")
	viper.AddConfigPath(".")
	viper.AutomaticEnv()
	err := viper.ReadInConfig()
	return viper.GetString("currency") + " " + viper.GetString("aws_region"), err
}

func useJWT(context.Context, string) (string, error) {
	key := []byte("secret")
	claims := jwt.RegisteredClaims{Subject: "kim", ExpiresAt: jwt.NewNumericDate(time.Now().Add(time.Hour))}
	signed, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(key)
	if err != nil {
		return "", err
	}
	token, err := jwt.Parse(signed, func(*jwt.Token) (any, error) { return key, nil })
	if err != nil {
		return "", err
	}
	return token.Claims.GetSubject()
}

func useHTTP2(_ context.Context, api string) (string, error) {
	transport := &http.Transport{}
	if err := http2.ConfigureTransport(transport); err != nil {
		return "", err
	}
	return bodyOf((&http.Client{Transport: transport}).Post(api+"/echo", "text/plain", strings.NewReader("configured")))
}
