// SPDX-License-Identifier: Apache-2.0
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

// Three consumer groups with stock settings, each with two consumers and a topic of its own name, and their metrics.
// Arguments: the broker's address, and a port on loopback. POST /phase/fault and /phase/cured move the stories on.

static final List<String> GROUPS = List.of("dead", "stuck", "burst");
static final int PARTITIONS = 4;
static final int BURST = 1_500;
static final int JOB_MS = 50;

String broker;
volatile String phase = "sound";
final Set<String> reading = ConcurrentHashMap.newKeySet();

void main(String[] args) throws Exception {
  broker = args[0];
  var admin = Admin.create(Map.of("bootstrap.servers", broker));
  admin.createTopics(GROUPS.stream().map(name -> new NewTopic(name, PARTITIONS, (short) 1)).toList()).all().get();
  Thread.ofPlatform().start(this::produce);
  for (var group : GROUPS)
    for (int each = 0; each < 2; each++) Thread.ofPlatform().start(() -> consume(group));
  while (reading.size() < GROUPS.size() * PARTITIONS) sleep(200);
  var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[1])), 0);
  server.createContext("/", exchange -> {
    try (exchange) {
      var path = exchange.getRequestURI().getPath();
      if (path.startsWith("/phase/")) phase = path.substring("/phase/".length());
      var body = metrics(admin).getBytes();
      exchange.getResponseHeaders().set("Content-Type", "text/plain; version=0.0.4");
      exchange.sendResponseHeaders(200, body.length);
      exchange.getResponseBody().write(body);
    } catch (Exception error) {
      error.printStackTrace();
    }
  });
  server.start();
}

void sleep(long ms) {
  try {
    Thread.sleep(ms);
  } catch (InterruptedException error) {
    throw new IllegalStateException(error);
  }
}

/** Sends a message a second to each partition, and one burst. */
void produce() {
  var text = new StringSerializer();
  var producer = new KafkaProducer<>(Map.of("bootstrap.servers", broker), text, text);
  for (var hasBurst = false; ; sleep(1_000)) {
    var isBurst = !hasBurst && phase.equals("fault");
    hasBurst |= isBurst;
    for (var topic : GROUPS)
      for (int partition = 0; partition < PARTITIONS; partition++)
        for (int left = isBurst && topic.equals("burst") ? BURST : 1; left > 0; left--)
          producer.send(new ProducerRecord<>(topic, partition, null, "order"));
  }
}

/** In a fault, a consumer of `dead` ends as after an uncaught exception, and one of `stuck` pauses a partition. */
void consume(String group) {
  var text = new StringDeserializer();
  var stuck = Set.of(new TopicPartition("stuck", 2));
  while (true) {
    try (var consumer = new KafkaConsumer<>(Map.of("bootstrap.servers", broker, "group.id", group), text, text)) {
      consumer.subscribe(List.of(group));
      while (!(group.equals("dead") && phase.equals("fault"))) {
        if (consumer.assignment().containsAll(stuck)) {
          if (phase.equals("fault")) consumer.pause(stuck);
          else consumer.resume(stuck);
        }
        for (var record : consumer.poll(Duration.ofMillis(500))) {
          reading.add(group + record.partition());
          sleep(JOB_MS);
        }
      }
    }
    while (phase.equals("fault")) sleep(200);
  }
}

/** Stands in for kafka_exporter: the same series, from the broker's members, committed offsets and end offsets. */
String metrics(Admin admin) throws Exception {
  var out = new StringBuilder("kafka_brokers %d\n".formatted(admin.describeCluster().nodes().get().size()));
  for (var group : admin.describeConsumerGroups(GROUPS).all().get().values()) {
    var id = group.groupId();
    out.append("kafka_consumergroup_members{consumergroup=\"%s\"} %d\n".formatted(id, group.members().size()));
    var offsets = admin.listConsumerGroupOffsets(id).partitionsToOffsetAndMetadata().get();
    var latest = offsets.keySet().stream().collect(Collectors.toMap(each -> each, _ -> OffsetSpec.latest()));
    for (var end : admin.listOffsets(latest).all().get().entrySet()) {
      var place = end.getKey();
      var labels = "{consumergroup=\"%s\",partition=\"%d\",topic=\"%s\"}".formatted(id, place.partition(), place.topic());
      var offset = offsets.get(place).offset();
      out.append("kafka_consumergroup_current_offset%s %d\n".formatted(labels, offset));
      out.append("kafka_consumergroup_lag%s %d\n".formatted(labels, end.getValue().offset() - offset));
    }
  }
  return out.toString();
}
