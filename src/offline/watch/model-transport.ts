// SPDX-License-Identifier: Apache-2.0
/** Serves a modelled API server as a transport, so that the operator's watches and the console read it like a cluster. */
import type { ApiRequest as PortRequest } from '../../base/domain/cluster/cluster.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import type {
  ApiRequest,
  Transport,
  WatchRequest,
} from '../../kubernetes/client/transport/transport.ts';
import type { WatchEvent, WatchStream } from '../../kubernetes/client/transport/watch-stream.ts';
import { listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { ModelApiServer, ModelChange } from '../simulate/api-server.ts';

const PATH =
  /^\/(?:api|apis\/(?<group>[^/]+))\/(?<version>[^/]+)(?:\/namespaces\/(?<namespace>[^/]+)(?=\/))?(?:\/(?<resource>[^/]+))?(?:\/(?<name>[^/]+))?(?:\/(?<subresource>.+))?$/;
const WRITES = { POST: 'create', PUT: 'patch', PATCH: 'patch', DELETE: 'delete' } as const;

type Place = Omit<PortRequest, 'verb'>;

/** What a path names. The resource is empty for the discovery of a group. */
export const placeIn = (path: string): Place => {
  const parts = Object.entries(PATH.exec(path)?.groups ?? {}).flatMap(([key, text]) =>
    text === undefined ? [] : [[key, decodeURIComponent(text)]],
  );
  return { group: '', version: '', resource: '', ...Object.fromEntries(parts) };
};

const isSelected = (object: unknown, fieldSelector = ''): boolean => {
  const [, name] = /(?:^|,)metadata\.name=([^,]*)/.exec(fieldSelector) ?? [];
  return name === undefined || textAt(object, 'metadata', 'name') === name;
};

const portRequestOf = ({
  method,
  path,
  query = {},
  body,
  contentType,
}: ApiRequest): PortRequest => {
  const [place, { labelSelector, dryRun }] = [placeIn(path), query];
  const read = place.name === undefined ? 'list' : 'get';
  return {
    ...place,
    verb: method === 'GET' ? read : WRITES[method],
    body,
    dryRun: dryRun !== undefined,
    patchType: contentType?.includes('json-patch') ? 'json' : 'merge',
    ...(labelSelector !== undefined && { labelSelector }),
  };
};

class Stream implements WatchStream {
  readonly #events: WatchEvent[] = [];
  readonly #onClose: () => void;
  #wake = (): void => undefined;
  #isClosed: boolean = false;

  constructor(onClose: () => void) {
    this.#onClose = onClose;
  }

  push(event: WatchEvent): void {
    this.#events.push(event);
    this.#wake();
  }

  close(): void {
    this.#isClosed = true;
    this.#onClose();
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchEvent> {
    while (!this.#isClosed) {
      if (this.#events.length > 0) yield* this.#events.splice(0);
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }
}

export class ModelTransport implements Transport {
  readonly #server: ModelApiServer;
  readonly #resources: readonly { readonly group: string; readonly resource: string }[];
  readonly #streams = new Map<Stream, Place>();

  /** @param resources those that discovery lists */
  constructor(server: ModelApiServer, resources: readonly Pick<Place, 'group' | 'resource'>[]) {
    this.#server = server;
    this.#resources = resources;
    server.onChange((change) => this.#publish(change));
  }

  async request(request: ApiRequest) {
    const call = portRequestOf(request);
    if (call.resource === '') {
      const own = this.#resources.filter(({ group }) => group === call.group);
      const resources = own.map(({ resource: name }) => ({ name }));
      return { status: 200, headers: {}, body: { resources } };
    }
    const answer = this.#server.handle('', call);
    if (answer.kind === 'refused')
      throw new ApiError({ ...answer, code: answer.status, sent: 'yes' });
    const { status, body } = answer;
    if (call.verb !== 'list') return { status, headers: {}, body };
    const items = listAt(body, 'items').filter((each) =>
      isSelected(each, request.query?.['fieldSelector']),
    );
    return { status, headers: {}, body: { ...Object(body), items } };
  }

  /** No history is kept, so a watch that resumes has to list again. */
  async watch({ path, query }: WatchRequest): Promise<WatchStream> {
    const isStreamedList = query['sendInitialEvents'] === 'true';
    if (!isStreamedList && query['resourceVersion'] !== '0')
      throw new ApiError({ code: 410, reason: 'Expired', message: 'too old', sent: 'yes' });
    const place = placeIn(path);
    const stream: Stream = new Stream(() => this.#streams.delete(stream));
    const { metadata, items } = this.#list(place);
    for (const object of items) stream.push({ type: 'ADDED', object });
    const annotations = { 'k8s.io/initial-events-end': 'true' };
    stream.push({ type: 'BOOKMARK', object: { metadata: { ...metadata, annotations } } });
    this.#streams.set(stream, place);
    return stream;
  }

  async close(): Promise<void> {
    for (const stream of [...this.#streams.keys()]) stream.close();
  }

  #list(place: Place): { metadata: object; items: readonly object[] } {
    return Object(this.#server.handle('', { ...place, verb: 'list' })).body;
  }

  #publish({ type, group, resource, object }: ModelChange): void {
    // A deletion has a version of its own.
    const version = this.#list({ group: '', version: '', resource: '' }).metadata;
    const event = { type, object: { ...object, metadata: { ...object.metadata, ...version } } };
    for (const [stream, place] of this.#streams) {
      const isIn = (place.namespace ?? object.metadata.namespace) === object.metadata.namespace;
      if (place.group === group && place.resource === resource && isIn)
        stream.push(structuredClone(event));
    }
  }
}
