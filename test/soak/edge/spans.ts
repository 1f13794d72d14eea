// SPDX-License-Identifier: Apache-2.0
/**
 * The spans of Traefik 3.7 at its default verbosity. They have no route, Service or `error.type`:
 * only the requested host, and the IP address of the pod if one was called.
 * Source: traefik, pkg/observability/tracing, pkg/middlewares/observability and pkg/proxy/httputil.
 */
import { PROXY } from '../episode.ts';
import type { Export } from '../telemetry/collector.ts';
import { type Attributes, Writer } from '../telemetry/protobuf.ts';
import type { Pod } from '../world/world.ts';
import { hostOf } from './manifests.ts';
import { type Exchange, OWN_MS } from './proxy.ts';

const [SERVER, CLIENT] = [2, 3];
export const CLIENT_ADDRESS = '203.0.113.7';
const CLIENT_PORT = 15_012;
/** The allow list has no span of its own, and marks that of the entry point. */
const REJECTED = {
  isError: true,
  message: `Rejecting IP ${CLIENT_ADDRESS}: "${CLIENT_ADDRESS}" matched none of the trusted IPs`,
};

interface Span {
  readonly name: string;
  readonly kind: number;
  readonly isError: boolean;
  readonly message?: string;
  readonly attributes: Attributes;
}

/** The span of the entry point, and that of the call if there was one. */
export const spansOf = ({
  application,
  path,
  status,
  route,
  upstream,
}: Exchange): readonly Span[] => {
  const shared = {
    'http.request.method': 'GET',
    'network.protocol.version': '1.1',
    'url.scheme': 'http',
    'user_agent.original': 'Mozilla/5.0',
    'http.response.status_code': status,
  };
  const served = {
    ...shared,
    entry_point: 'web',
    'http.request.body.size': 0,
    'url.path': path,
    'url.query': '',
    'server.address': hostOf(application),
    'network.peer.address': CLIENT_ADDRESS,
    'network.peer.port': CLIENT_PORT,
    'client.address': CLIENT_ADDRESS,
    'client.port': CLIENT_PORT,
  };
  const entry = {
    name: 'GET',
    kind: SERVER,
    isError: status >= 500,
    attributes: served,
    ...(status === 403 && REJECTED),
  };
  if (route === undefined || upstream === undefined) return [entry];
  const attributes = {
    ...shared,
    'url.full': `http://${upstream}:${route.port}${path}`,
    'network.peer.address': upstream,
    'network.peer.port': route.port,
    'server.address': upstream,
    'server.port': route.port,
  };
  return [entry, { name: 'ReverseProxy', kind: CLIENT, isError: status >= 400, attributes }];
};

const encode = ({ name, kind, attributes, isError, message = '' }: Span): Uint8Array => {
  const writer = new Writer().text(5, name).small(6, kind).attributes(9, attributes);
  return (isError ? writer.message(15, () => writer.text(2, message).small(3, 2)) : writer).take();
};

const resourceOf = ({ name, object }: Pod): Attributes => ({
  'service.name': PROXY,
  'service.version': object.spec.containers[0].image.split(':v')[1],
  'telemetry.sdk.name': 'opentelemetry',
  'telemetry.sdk.language': 'go',
  'host.name': name,
  'k8s.pod.uid': object.metadata.uid,
  'k8s.pod.name': name,
  'k8s.namespace.name': PROXY,
});

export class ProxySpans {
  readonly #writer = new Writer();
  readonly #encoded = new Map<string, readonly Uint8Array[]>();
  readonly #ended: Exchange[] = [];

  add(exchange: Exchange): void {
    this.#ended.push(exchange);
  }

  flush(): readonly Export[] {
    if (this.#ended.length === 0) return [];
    const writer = this.#writer;
    for (const [pod, exchanges] of Map.groupBy(this.#ended.splice(0), ({ proxy }) => proxy!))
      writer.message(1, () => {
        writer.message(1, () => writer.attributes(1, resourceOf(pod)));
        writer.message(2, () => {
          writer.message(1, () => writer.text(1, 'github.com/traefik/traefik'));
          for (const each of exchanges) this.#write(each);
        });
      });
    return [{ signal: 'traces', body: writer.take().buffer }];
  }

  /** The entry point's span has the serial number of its trace. */
  #write(exchange: Exchange): void {
    const { application, path, status, route, upstream, trace, parent, startMs, ms } = exchange;
    const key = [application.name, path, status, upstream, route?.port].join();
    if (!this.#encoded.has(key)) this.#encoded.set(key, spansOf(exchange).map(encode));
    const writer = this.#writer;
    for (const [depth, fields] of this.#encoded.get(key)!.entries())
      writer.message(2, () => {
        const marginMs = (depth * OWN_MS) / 2;
        writer.id(1, trace, 16).id(2, depth === 0 ? trace : parent, 8);
        if (depth > 0) writer.id(4, trace, 8);
        writer
          .time(7, startMs + marginMs)
          .time(8, startMs + ms - marginMs)
          .raw(fields);
      });
  }
}
