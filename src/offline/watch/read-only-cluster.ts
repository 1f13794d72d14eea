// SPDX-License-Identifier: Apache-2.0
/**
 * The one way from `watch` to a cluster. It keeps the real transport to itself, and sends nothing but GET, whatever the
 * user's credentials allow. Homeostat's own objects are in memory instead, so it needs no CRD.
 */
import { TRACK_RECORDS } from '../../api/track-record.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { OPTIONAL, WATCHED } from '../../kubernetes/cache/cluster-state.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import type { PortForwarding } from '../../kubernetes/client/transport/port-forward.ts';
import type {
  ApiRequest,
  ApiResponse,
  Transport,
  WatchRequest,
} from '../../kubernetes/client/transport/transport.ts';
import { ModelApiServer } from '../simulate/api-server.ts';
import { ModelTransport, placeIn } from './model-transport.ts';

const GROUP = TRACK_RECORDS.group;
const OWN = [...WATCHED, ...OPTIONAL, TRACK_RECORDS].filter(({ group }) => group === GROUP);

const refused = (what: string): Promise<never> => {
  const message = `${what} was not sent: watch only reads`;
  return Promise.reject(new ApiError({ code: 0, reason: 'Fenced', message, sent: 'no' }));
};

const onlyGet = (real: Transport): Transport & PortForwarding => ({
  request: (request) =>
    request.method === 'GET' ? real.request(request) : refused(`${request.method} ${request.path}`),
  // A watch is a GET.
  watch: (request) => real.watch(request),
  forward: () => refused('a port-forward'),
  close: async () => undefined,
});

export class ReadOnlyCluster implements Transport, PortForwarding {
  readonly memory: ModelApiServer;
  /** The cluster without the objects in memory. */
  readonly unmodelled: Transport & PortForwarding;
  readonly #local: Transport;

  /** @param real is given to nothing but {@link onlyGet} */
  constructor(real: Transport, clock: Clock) {
    this.memory = new ModelApiServer(clock, { unaudited: true, unchecked: true });
    this.#local = new ModelTransport(this.memory, OWN);
    this.unmodelled = onlyGet(real);
  }

  request(request: ApiRequest): Promise<ApiResponse> {
    return this.#serverOf(request.path).request(request);
  }

  watch(request: WatchRequest) {
    return this.#serverOf(request.path).watch(request);
  }

  forward() {
    return refused('a port-forward');
  }

  /** The real transport belongs to the command line. */
  close(): Promise<void> {
    return this.#local.close();
  }

  /** The only Secret that the loop reads is the operator's own. Namespaces are copied, since a tenant may not watch them. */
  #serverOf(path: string): Transport {
    const { group, resource } = placeIn(path);
    const isCopied = group === '' && ['secrets', 'namespaces'].includes(resource);
    return group === GROUP || isCopied ? this.#local : this.unmodelled;
  }
}
