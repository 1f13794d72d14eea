// SPDX-License-Identifier: Apache-2.0
// Reports one failed request: with Zipkin's client if ZIPKIN_URL is set, else with Jaeger's, which reads its own variables.
package main

import (
	"net/http"
	"net/http/httptest"
	"os"

	"github.com/opentracing/opentracing-go/ext"
	"github.com/openzipkin/zipkin-go"
	middleware "github.com/openzipkin/zipkin-go/middleware/http"
	reporting "github.com/openzipkin/zipkin-go/reporter/http"
	"github.com/uber/jaeger-client-go/config"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func withZipkin(url string) {
	reporter := reporting.NewReporter(url)
	defer reporter.Close()
	tracer := must(zipkin.NewTracer(reporter, zipkin.WithLocalEndpoint(must(zipkin.NewEndpoint("web", "")))))
	fail := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(500) })
	middleware.NewServerMiddleware(tracer)(fail).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/cart", nil))
}

func withJaeger() {
	settings := must(config.FromEnv())
	settings.ServiceName = "web"
	tracer, closer, err := settings.NewTracer()
	defer must(closer, err).Close()
	span := tracer.StartSpan("GET", ext.SpanKindRPCServer)
	ext.Error.Set(span, true)
	span.Finish()
}

func main() {
	if url := os.Getenv("ZIPKIN_URL"); url != "" {
		withZipkin(url)
	} else {
		withJaeger()
	}
}
