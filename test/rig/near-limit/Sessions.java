// SPDX-License-Identifier: Apache-2.0
// Leak: a map of sessions that never forgets, or with LEAK=native an arena that is never closed.
// Each request also makes garbage, as real ones do.
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;

public class Sessions {
  static final int ENTRY_BYTES = 256;
  static final int KEEP_BYTES = Integer.parseInt(System.getenv("KEEP_BYTES"));
  static final Map<UUID, List<byte[]>> SESSIONS = new ConcurrentHashMap<>();
  static final boolean IS_NATIVE = "native".equals(System.getenv("LEAK"));
  static final Arena BUFFERS = Arena.ofShared();
  static volatile List<byte[]> page;

  static List<byte[]> entries(int bytes) {
    List<byte[]> entries = new ArrayList<>();
    for (int i = 0; i < bytes / ENTRY_BYTES; i++) entries.add(new byte[ENTRY_BYTES - 20]);
    return entries;
  }

  static void serve(HttpExchange exchange) throws IOException {
    try (exchange) {
      if (exchange.getRequestURI().getPath().equals("/work")) {
        page = entries(4 * KEEP_BYTES);
        if (IS_NATIVE) BUFFERS.allocate(KEEP_BYTES).fill((byte) 1);
        else SESSIONS.put(UUID.randomUUID(), entries(KEEP_BYTES));
      }
      exchange.sendResponseHeaders(200, -1);
    }
  }

  public static void main(String[] args) throws IOException {
    HttpServer server = HttpServer.create(new InetSocketAddress(8080), 128);
    server.setExecutor(Executors.newFixedThreadPool(4));
    server.createContext("/", Sessions::serve);
    server.start();
    // The Service still sends requests for a moment after SIGTERM.
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      LockSupport.parkNanos(5_000_000_000L);
      Runtime.getRuntime().halt(0);
    }));
  }
}
