// SPDX-License-Identifier: Apache-2.0
// A cluster of given objects for the command line: lists with field selectors, reads, and what is written.
import { type Cluster, Cluster as RealCluster } from '../../../src/cli/cluster.ts';
import { commands } from '../../../src/cli/commands/index.ts';
import { runCommandLine, type Surroundings } from '../../../src/cli/program.ts';
import { ApiError } from '../../../src/kubernetes/client/api-error.ts';
import type { ForwardedRequest } from '../../../src/kubernetes/client/transport/port-forward.ts';
import type {
  ApiRequest,
  ApiResponse,
  Transport,
} from '../../../src/kubernetes/client/transport/transport.ts';
import { textAt } from '../../../src/kubernetes/objects/raw-json.ts';

/** An object with the plural name of its collection. */
export interface Canned {
  readonly in: string;
  readonly object: { readonly metadata: object; readonly [field: string]: unknown };
}

/** One call that the cluster refuses, and how. */
export interface Refusal {
  readonly path: RegExp;
  readonly code: number;
  readonly message: string;
}

const isSelected = (object: unknown, selector = ''): boolean =>
  selector
    .split(',')
    .filter((each) => each !== '')
    .every((each) => {
      const [path = '', value = ''] = each.split(/!?=/);
      return (textAt(object, ...path.split('.')) === value) !== each.includes('!=');
    });

/** Answers from the objects; what is written is kept in `written`. */
export class CannedTransport implements Pick<Transport, 'request' | 'close'> {
  readonly written: ApiRequest[] = [];
  readonly #objects: readonly Canned[];
  readonly #refusals: readonly Refusal[];
  readonly #pages: Readonly<Record<string, unknown>>;

  /** @param pages answers by path, for what is no collection */
  constructor(
    objects: readonly Canned[],
    refusals: readonly Refusal[] = [],
    pages: Readonly<Record<string, unknown>> = {},
  ) {
    this.#objects = objects;
    this.#refusals = refusals;
    this.#pages = pages;
  }

  async request(request: ApiRequest): Promise<ApiResponse> {
    const { method, path, query } = request;
    const refusal = this.#refusals.find((each) => each.path.test(path));
    if (refusal !== undefined) {
      const { code, message } = refusal;
      throw new ApiError({ code, reason: '', message, sent: code === 0 ? 'no' : 'yes' });
    }
    const answer = (body: unknown): ApiResponse => ({ status: 200, headers: {}, body });
    const page = this.#pages[path];
    if (page !== undefined) return answer(page);
    if (method !== 'GET') {
      this.written.push(request);
      const body = request.body as { readonly metadata?: object };
      return answer({ ...body, metadata: { name: 'made', ...body.metadata } });
    }
    const [, namespace, plural = '', name] =
      /^\/(?:api\/v1|apis\/[^/]+\/[^/]+)(?:\/namespaces\/([^/]+)(?=\/))?\/([^/]+)(?:\/([^/]+))?$/.exec(
        path,
      ) ?? [];
    const found = this.#objects
      .filter((each) => each.in === plural)
      .map(({ object }) => object)
      .filter(
        (each) => namespace === undefined || textAt(each, 'metadata', 'namespace') === namespace,
      );
    if (name === undefined) {
      const items = found.filter((each) => isSelected(each, query?.['fieldSelector']));
      return answer({ metadata: {}, items });
    }
    const one = found.find((each) => textAt(each, 'metadata', 'name') === name);
    if (one !== undefined) return answer(one);
    const message = `${plural} "${name}" not found`;
    throw new ApiError({ code: 404, reason: 'NotFound', message, sent: 'yes' });
  }

  /** Answers a query of the operator from `pages`, by its route. */
  async forward({ target }: ForwardedRequest): Promise<{ status: number; body: string }> {
    const page = this.#pages[target.split('?')[0] ?? ''];
    return { status: page === undefined ? 404 : 200, body: JSON.stringify(page) ?? '' };
  }

  async close(): Promise<void> {}
}

/** What a command line said and how it ended. */
export interface Said {
  readonly code: number;
  readonly out: string;
  readonly complaint: string;
}

/** Runs a command line against the cluster, on a terminal of 100 columns. */
export const say = async (
  transport: Pick<Transport, 'request' | 'close'>,
  argv: readonly string[],
  surroundings: Partial<Surroundings> = {},
): Promise<Said> => {
  let [out, complaint] = ['', ''];
  const code = await runCommandLine({
    commands,
    argv,
    program: 'kubectl homeostat',
    environment: {},
    columns: 100,
    isColoured: false,
    out: (text) => {
      out += text;
    },
    complain: (text) => {
      complaint += text;
    },
    now: () => Date.parse('2026-03-02T03:10:00Z'),
    connect: async ({ namespace = 'default' }): Promise<Cluster> =>
      new RealCluster(transport as Cluster['transport'], { namespace, server: 'https://cluster' }),
    ...surroundings,
  });
  return { code, out, complaint };
};
