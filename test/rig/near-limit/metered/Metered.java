// SPDX-License-Identifier: Apache-2.0
// Runs Sessions beside Micrometer's metrics of the JVM, which Spring Boot exports by default.
import com.sun.net.httpserver.HttpServer;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;

public class Metered {
  static final JvmGcMetrics COLLECTIONS = new JvmGcMetrics();

  static void main(String[] args) throws IOException {
    var registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    COLLECTIONS.bindTo(registry);
    new JvmMemoryMetrics().bindTo(registry);
    var server = HttpServer.create(new InetSocketAddress(9090), 8);
    server.createContext("/metrics", exchange -> {
      try (exchange) {
        byte[] body = registry.scrape().getBytes();
        exchange.getResponseHeaders().set("Content-Type", "text/plain; version=0.0.4");
        exchange.sendResponseHeaders(200, body.length);
        exchange.getResponseBody().write(body);
      }
    });
    server.start();
    Sessions.main(args);
  }
}
