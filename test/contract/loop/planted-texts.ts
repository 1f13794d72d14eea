// SPDX-License-Identifier: Apache-2.0
/** Texts with passwords and personal values, and the outputs of a stage in which to search for them. */
import * as fc from 'fast-check';
import { expect, onTestFinished, vi } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { Call } from '../../../src/cli/mcp/call.ts';
import { investigationTools } from '../../../src/cli/mcp/investigation.ts';
import { TOOLS } from '../../../src/cli/mcp/tools.ts';
import type { Asked } from '../../../src/cli/subcommand.ts';
import { EventMemory } from '../../../src/kubernetes/cache/event-memory.ts';
import { toldEvent } from '../../../src/kubernetes/objects/told-event.ts';
import { SCANNED } from '../../../src/offline/scan/inventory.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { inProcessAnalysis } from '../../../src/offline/simulate/in-process-analysis.ts';
import { Loop } from '../../../src/operator/manager/loop.ts';
import { serveDecisions } from '../../../src/operator/serve/decisions.ts';
import { serveHistory } from '../../../src/operator/serve/history.ts';
import { serveRequests } from '../../../src/operator/serve/requests.ts';
import { serveSeries } from '../../../src/operator/serve/series.ts';
import { serveTelemetry } from '../../../src/operator/serve/telemetry.ts';
import { printedCredentials } from '../../fixtures/printed-credentials.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { CannedTransport, type Refusal, say } from '../../unit/cli/canned-cluster.ts';
import type { OutageStage } from './outage-stage.ts';
import { ours, type RevertStage } from './revert-stage.ts';

export const LOG = printedCredentials(2, 24);
/** Texts with personal values, which `LEAK` finds as it does the passwords. */
export const personalTexts = (seed: number, count: number): Promise<readonly string[]> => {
  const name = fc.constantFrom('zorb quux', 'Zorb Quux', 'ZORB QUUX', 'zorb.quux', 'Quux, Zörb');
  const form = fc.constantFrom(
    'could not notify patient NAME: timeout',
    'login failed for app:NAME',
    'search failed for NAME',
    'cannot deliver to 12 NAME Street',
    'cannot save ticket, note: call NAME before noon',
    'open /srv/data/NAME/a.txt: permission denied',
    'order rejected for "NAME"',
  );
  const text = fc.tuple(form, name).map(([line, value]) => line.replace('NAME', value));
  return fc.sample(text, { seed, numRuns: count });
};
export const PERSONAL = await personalTexts(1, 8);
const PRINTED = [...LOG, ...PERSONAL];
export const EVENTS = { group: '', resource: 'events' };
const OURS = ['incidents', 'healingactions', 'healingpolicies'].map(ours);

/** The objects of a stage as a client reads them. Every pod has logged all planted texts. */
const transportOf = ({ server }: OutageStage | RevertStage, refusals: readonly Refusal[] = []) => {
  const objects = [...SCANNED, { group: '', resource: 'namespaces' }, ...OURS].flatMap((type) =>
    server.all(type).map((object: Json) => ({ in: type.resource, object })),
  );
  const logs = server
    .all(PODS)
    .map(({ metadata }) => [
      `/api/v1/namespaces/shop/pods/${metadata.name}/log`,
      PRINTED.join('\n'),
    ]);
  return new CannedTransport(objects, refusals, { ...USER, ...Object.fromEntries(logs) });
};

const USER = {
  '/apis/authentication.k8s.io/v1/selfsubjectreviews': { status: { userInfo: { username: 'a' } } },
};

/** Calls every tool of the MCP server, and `get_incident` and `case_file` for each Incident. */
export const mcpResults = (stage: OutageStage, workload: string) => {
  const transport: unknown = transportOf(stage);
  const cluster = async () =>
    new Cluster(transport as Cluster['transport'], { namespace: 'shop', server: '' });
  const asked = {
    namespace: 'shop',
    program: 'homeostat',
    options: {},
    cluster,
    now: () => stage.clock.wallMs(),
  } as unknown as Asked;
  const operator = { operatorNamespace: 'homeostat-system', operatorUrl: null };
  const incidents = stage.incidents.map(({ metadata: { name } }) => ({ namespace: 'shop', name }));
  const files = incidents.map(({ name }) => ({ incident: name }));
  const argsOf = { get_incident: incidents, case_file: files, why: [{ workload }] };
  const calls = [...TOOLS, ...investigationTools({})].flatMap(({ name, input, run }) =>
    (argsOf[name as keyof typeof argsOf] ?? [{}]).map((args) => {
      const call = new Call(asked, operator, new AbortController().signal);
      return call.resultOf(() => run(input.parse(args) as never, call));
    }),
  );
  return Promise.all(calls);
};

/** Runs a subcommand for its text and its JSON. */
export const printed = async (
  stage: OutageStage | RevertStage,
  argv: readonly string[],
  refusals: readonly Refusal[] = [],
) => {
  const [transport, { clock }] = [transportOf(stage, refusals), stage];
  const said = await Promise.all(
    [[], ['-o', 'json']].map((more) =>
      say(transport, [...argv, '-n', 'shop', ...more], { now: () => clock.wallMs() }),
    ),
  );
  expect(said.filter(({ out }) => out === '')).toEqual([]);
  return said;
};

/** Returns a getter for the loop that has run last. */
export const spyOnLoop = () => {
  const rounds = vi.spyOn(Loop.prototype, 'round');
  onTestFinished(() => rounds.mockRestore());
  return () => rounds.mock.contexts.at(-1) as Loop;
};

/** The bodies of the operator's query routes, for all workloads of a stage. */
export const queryResults = async ({ server, engine, clock }: OutageStage, loop: Loop) => {
  const [analysis, nowMs] = [inProcessAnalysis(engine, clock), clock.wallMs()];
  const url = (path: string) => new URL(path, 'http://operator.test');
  const memory = new EventMemory();
  for (const event of server.all(EVENTS).flatMap((raw) => toldEvent(raw) ?? []))
    memory.remember(event);
  const sources = { analysis, scaling: { read: () => [] } as Json };
  const range = `fromMs=${nowMs - 300_000}&stepMs=30000&points=10`;
  const pages = await Promise.all([
    serveDecisions((filter) => loop.decisions(filter), url('/decisions')),
    ...['services', 'graph', 'coverage', 'concurrency', 'proxies', 'metrics'].map((name) =>
      serveTelemetry(analysis, url(`/telemetry/${name}`), nowMs),
    ),
    ...server.all(DEPLOYMENTS).flatMap(({ metadata: { name } }: Json) => {
      const query = url(`/?namespace=shop&kind=Deployment&name=${name}&names=${name}&${range}`);
      const hasPods = server.find(PODS, { namespace: 'shop', name: `${name}-1` });
      return [
        serveHistory(memory, query),
        ...(hasPods
          ? [serveRequests(analysis, query, nowMs), serveSeries(sources, query, nowMs)]
          : []),
      ];
    }),
  ]);
  expect(pages.filter((page) => page?.status !== 200)).toEqual([]);
  return pages.map((page) => page?.body);
};
