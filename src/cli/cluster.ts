// SPDX-License-Identifier: Apache-2.0
/** The cluster as a subcommand sees it: through the API server, with the rights of whoever calls. */
import { durationMs } from '../base/domain/text/duration.ts';
import { HomeostatError } from '../base/errors.ts';
import { systemClock } from '../base/instrumentation/system-clock.ts';
import { VERSION } from '../base/version.ts';
import { ApiError, isNotFound } from '../kubernetes/client/api-error.ts';
import {
  BUILT_IN,
  type KubeObject,
  type ObjectName,
  objectPath,
  type ResourceType,
} from '../kubernetes/client/resource.ts';
import type { Endpoint } from '../kubernetes/client/transport/credentials.ts';
import {
  inClusterEndpoint,
  kubeconfigEndpoint,
} from '../kubernetes/client/transport/kubeconfig.ts';
import type { PortForwarding } from '../kubernetes/client/transport/port-forward.ts';
import {
  type ApiRequest,
  createTransport,
  type Transport,
} from '../kubernetes/client/transport/transport.ts';
import { type ListQuery, listPages } from '../kubernetes/client/watch/list.ts';
import { at, textAt } from '../kubernetes/objects/raw-json.ts';
import { EXIT, Failure, NamespaceFailure } from './exit.ts';

/** A person waits: an API server that has not answered by then is away, in ms. */
const DEADLINE_MS = 15_000;

/** What could be read, and why the rest could not. */
export interface Reading {
  readonly items: readonly KubeObject[];
  /** Empty: everything was read. A kind that the cluster does not have has no objects, and nothing is missing. */
  readonly missing: string;
}

export class Cluster {
  readonly transport: Transport & PortForwarding;
  /** Namespace that is meant: `-n`, or that of the context. */
  readonly namespace: string;
  /** Address of the API server, for people. */
  readonly server: string;
  /** Name of the kubeconfig context. */
  readonly context: string;
  /** How the server is reached, for a client with other credentials. */
  readonly endpoint: Endpoint | undefined;

  constructor(
    transport: Transport & PortForwarding,
    place: {
      readonly namespace: string;
      readonly server: string;
      readonly context?: string | undefined;
      readonly endpoint?: Endpoint | undefined;
    },
  ) {
    this.transport = transport;
    this.namespace = place.namespace;
    this.server = place.server;
    this.context = place.context ?? 'in-cluster';
    this.endpoint = place.endpoint;
  }

  /** The same cluster, as if `-n` had named another namespace. */
  in(namespace: string): Cluster {
    return new Cluster(this.transport, { namespace, server: this.server, context: this.context });
  }

  /** Sends one request; a write is never repeated. @throws ApiError */
  async request(request: ApiRequest): Promise<unknown> {
    const { body } = await this.transport.request({ deadlineMs: DEADLINE_MS, ...request });
    return body;
  }

  /** Reads one object; `null`: there is none. @throws ApiError */
  async get(type: ResourceType, id: ObjectName): Promise<KubeObject | null> {
    try {
      return (await this.request({ method: 'GET', path: objectPath(type, id) })) as KubeObject;
    } catch (error) {
      if (isNotFound(error)) return null;
      throw error;
    }
  }

  /** Reads a collection as far as that is allowed. @throws ApiError when the server does not answer */
  async list(query: ListQuery): Promise<Reading> {
    const items: KubeObject[] = [];
    try {
      await listPages(this.transport, query, {
        deadlineMs: DEADLINE_MS,
        onPage: (page) => items.push(...page),
        restarted: () => items.splice(0),
      });
      return { items, missing: '' };
    } catch (error) {
      if (isNotFound(error)) return { items: [], missing: '' };
      if (!(error instanceof ApiError) || error.code === 0) throw error;
      return { items, missing: error.message };
    }
  }
}

/** Ends a search that found nothing where the namespace itself is not there. @throws Failure */
export const expectNamespace = async (cluster: Cluster): Promise<void> => {
  const name = cluster.namespace;
  const found = await cluster.get(BUILT_IN.namespaces, { name }).catch((error: unknown) => {
    // Who may read a workload need not be allowed to read its namespace.
    if (error instanceof ApiError && error.code === 403) return 'unknown';
    throw error;
  });
  if (found === null) {
    throw new NamespaceFailure(
      EXIT.finding,
      (option) => `namespace ${name} not found; use ${option} to choose another`,
    );
  }
};

/** Asks the API server who calls, as it knows them. @throws ApiError */
export const whoAmI = async (
  cluster: Cluster,
  limits: Pick<ApiRequest, 'deadlineMs' | 'retries' | 'waitsForLogin'> = {},
): Promise<string> => {
  const path = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
  const review = await cluster.request({ method: 'POST', path, body: {}, ...limits });
  return textAt(review, 'status', 'userInfo', 'username');
};

/** Asks the API server whether the caller may do something; without a namespace, in all. @throws ApiError */
export const isAllowed = async (
  cluster: Cluster,
  {
    type: { group, resource },
    ...attributes
  }: {
    readonly verb: string;
    readonly type: Pick<ResourceType, 'group' | 'resource'>;
    readonly namespace?: string | undefined;
    readonly name?: string | undefined;
  },
  limits: Pick<ApiRequest, 'deadlineMs' | 'retries'> = {},
): Promise<boolean> => {
  const review = await cluster.request({
    method: 'POST',
    path: '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
    body: { spec: { resourceAttributes: { group, resource, ...attributes } } },
    ...limits,
  });
  return at(review, 'status', 'allowed') === true;
};

/** Which cluster is meant, as kubectl's flags say it. */
export interface Place {
  readonly kubeconfig?: string | undefined;
  readonly context?: string | undefined;
  readonly namespace?: string | undefined;
  readonly requestTimeout?: string | undefined;
  /** Nobody sees a login prompt, so none is shown or waited for. */
  readonly isSilent?: boolean | undefined;
  /** A login prompt is shown, but cannot be answered on standard input and is not waited for. */
  readonly hasNoInput?: boolean | undefined;
}

/** The longest that a timer can wait. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;

/** Reads `--request-timeout` as kubectl does: a number is seconds, and zero is no limit. @throws Failure */
const requestTimeoutMs = (text: string): number => {
  try {
    const ms = Math.ceil(durationMs(/^\d+$/.test(text) ? `${text}s` : text));
    return Math.min(ms || NO_TIMEOUT_MS, NO_TIMEOUT_MS);
  } catch (error) {
    throw new Failure(EXIT.usage, `--request-timeout ${(error as Error).message}`);
  }
};

/** Says why a request has no response. */
export const unreachableText = (error: ApiError, server: string): string => {
  if (error.reason === 'LoginFailed') return error.message;
  if (error.reason === 'TlsFailed')
    return `cannot connect to the API server ${server}: ${error.message}`;
  const hint =
    error.reason === 'DeadlineExceeded' ? '; --request-timeout sets how long to wait' : '';
  return `the API server ${server} does not respond: ${error.message}${hint}`;
};

type Environment = Readonly<Record<string, string | undefined>>;

/** As kubectl: a kubeconfig where there is one, else the account of the pod that this runs in. */
const endpointOf = (place: Place, environment: Environment): Promise<Endpoint> => {
  const { kubeconfig: path, context, isSilent, hasNoInput } = place;
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = environment;
  const isInPod = host !== '' && path === undefined && context === undefined;
  const otherwise = isInPod ? () => inClusterEndpoint({ host, port }) : undefined;
  return kubeconfigEndpoint({ path, context, environment, isSilent, hasNoInput, otherwise });
};

/** Finds the cluster; nothing is sent yet. @throws Failure when there is none to be found */
export const connect = async (place: Place, environment: Environment): Promise<Cluster> => {
  const { requestTimeout, isSilent, hasNoInput } = place;
  const deadlineMs = requestTimeout === undefined ? undefined : requestTimeoutMs(requestTimeout);
  try {
    const endpoint = await endpointOf(place, environment);
    const transport = createTransport({
      endpoint,
      clock: systemClock,
      deadlineMs,
      waitsForLogin: !isSilent && !hasNoInput,
      userAgent: () => `homeostat-cli/${VERSION}`,
    });
    const namespace = place.namespace ?? endpoint.namespace;
    return new Cluster(transport, {
      namespace,
      server: endpoint.server,
      context: endpoint.context,
      endpoint,
    });
  } catch (error) {
    if (!(error instanceof HomeostatError)) throw error;
    const detail = error.details['detail'];
    throw new Failure(
      EXIT.unreachable,
      `no cluster is configured: ${detail === undefined ? error.message : String(detail)}`,
      error,
    );
  }
};
