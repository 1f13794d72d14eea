// SPDX-License-Identifier: Apache-2.0
/** The tools. Each picks from a view of the console, or from the answer of a subcommand, what a reader of text can use. */

import { z } from 'zod';
import type { Part, Rows } from '../../console/model/parts.ts';
import type { MapNode } from '../../console/model/service-map.ts';
import { ScreenData } from '../../console/screen-data.ts';
import { readView } from '../../console/screens.ts';
import { byUrgency, incidentRow, newestFirst } from '../../console/views/incident-row.ts';
import { actionsByIncident, isUnresolved } from '../../console/views/objects.ts';
import { firstRows, mapPart, missingIn, worstFirst } from '../../console/views/parts.ts';
import { isFailure } from '../../control/incidents/text/facts.ts';
import { why } from '../commands/why.ts';
import { EXIT, Failure } from '../exit.ts';
import { scanCluster } from '../scan/run.ts';
import { readClusterObjects } from '../verify/cluster-objects.ts';
import { manifestsInText } from '../verify/documents.ts';
import { generalGaps } from '../verify/result.ts';
import { verifyInput } from '../verify/run.ts';
import { required } from './call.ts';
import { anyNamespace, objectName, oneNamespace, type Tool, tool, workloadName } from './tool.ts';

const STATUS_INCIDENTS = 10;
/** The search blocks the server, and clients usually give up after a minute. */
const VERIFY_TIMEOUT = '20s';
const MAX_MANIFEST_CHARACTERS = 262_144;

const plain = <T>({ value, missing }: Part<T>) => (missing ? { missing } : value);

const fewer = <T>({ rows, omitted }: Rows<T>, limit: number): Rows<T> => ({
  rows: rows.slice(0, limit),
  omitted: omitted + Math.max(0, rows.length - limit),
});

const status = tool(
  'status',
  'Start here. The state of the cluster or a namespace: requests that wait for approval, the most urgent open Incidents, workloads that are not healthy, policies, pauses and the operator.',
  { namespace: anyNamespace },
  async ({ namespace }, call) => {
    const source = await call.source(namespace);
    const [view, { policies }, identity] = await Promise.all([
      readView('overview', {}, source),
      readView('policies', {}, source),
      source.reader.source(),
    ]);
    return {
      namespace: source.settings.scope ?? '(all)',
      nowMs: view.nowMs,
      headline: view.headline,
      missing: [...view.missing, ...missingIn(view.pause)],
      operator: identity.kind === 'cluster' ? identity.operator : null,
      paused: [view.pause.value, ...view.otherPauses].flatMap((pause) =>
        pause?.by.length ? { target: pause.target, by: pause.by } : [],
      ),
      waitingForApproval: plain(view.waiting),
      openIncidents: fewer(required(view.broken), STATUS_INCIDENTS),
      workloadsByState: plain(view.totals),
      unhealthyWorkloads: plain(view.unhealthy),
      policies: plain(
        mapPart(policies, ({ rows, omitted }) => ({
          rows: rows.map(({ namespace: home, name, mode, problem, summary }) => ({
            namespace: home,
            name,
            mode,
            problem,
            summary,
          })),
          omitted,
        })),
      ),
    };
  },
);

const listIncidents = tool(
  'list_incidents',
  'Lists Incidents with their cause, impact and what was done: open ones first, by urgency, then resolved ones, newest first.',
  {
    namespace: anyNamespace,
    state: z.enum(['open', 'resolved', 'all']).default('open'),
    workload: objectName.optional().describe('Only Incidents of the workload with this name.'),
    limit: z.int().min(1).max(50).default(20),
    offset: z.int().min(0).default(0).describe('How many Incidents to skip.'),
  },
  async ({ namespace, state, workload, limit, offset }, call) => {
    const { reader, settings } = await call.source(namespace);
    const data = new ScreenData(reader, settings, undefined);
    const [incidents, actions] = await Promise.all([data.incidents(), data.actions()]);
    data.note(...missingIn(actions));
    const actionsOf = actionsByIncident(actions.value ?? []);
    const rowsWhere = (isOpen: boolean) =>
      required(incidents)
        .filter((each) => isFailure(each) && isUnresolved(each) === isOpen)
        .filter(({ spec }) => workload === undefined || spec.subject.workload.name === workload)
        .map((each) => incidentRow(each, actionsOf(each), data.reading));
    const all = [
      ...(state === 'resolved' ? [] : rowsWhere(true).sort(byUrgency)),
      ...(state === 'open' ? [] : rowsWhere(false).sort(newestFirst)),
    ];
    return {
      namespace: settings.scope ?? '(all)',
      ...(await data.base()),
      total: all.length,
      incidents: firstRows(all.slice(offset), limit),
    };
  },
);

const getIncident = tool(
  'get_incident',
  'One Incident in full: root cause and other suspects, what changed before it, affected services, evidence, the investigation (errors, the path to the backend, what was checked), actions, the guards that blocked one, pending approvals, timeline and advice.',
  { namespace: objectName, name: objectName },
  async (id, call) => {
    const { incident, extras, ...base } = await readView(
      'incident',
      id,
      await call.source(id.namespace),
    );
    const { postMortem, plots, guards, actions, approvals, ...detail } = required(incident);
    return {
      ...base,
      ...detail,
      // Results go to the provider of a model, which gets no line of a log.
      investigation: extras?.investigation && {
        ...extras.investigation,
        errors: extras.investigation.errors.map(({ text }) => text),
      },
      actions: plain(actions),
      approvals: approvals.map(({ permission, ...request }) => request),
      plots: plain(mapPart(plots, (all) => all.map(({ title, summary }) => ({ title, summary })))),
      guards: guards && {
        action: guards.action,
        blocking: guards.rows.filter(({ verdict }) => ['refused', 'unknown'].includes(verdict)),
      },
    };
  },
);

const whyTool = tool(
  'why',
  'Who scaled, restarted or rolled out a workload, what changed before its Incidents, what was refused, and why: Homeostat, HPA, KEDA, VPA, the kubelet and users. Newest first.',
  {
    namespace: oneNamespace,
    workload: workloadName,
    since: z
      .string()
      .regex(/^[1-9][0-9]{0,3}[smhd]$/, 'must be a duration such as 90m, 12h or 2d')
      .default('24h')
      .describe('How far back to look, such as 90m, 12h or 2d.'),
  },
  async ({ namespace, workload, since }, call) => {
    const { operatorUrl, operatorNamespace } = call.options;
    const options = { since, logs: false, operator: operatorUrl ?? operatorNamespace };
    const { data } = await why.run(call.commandLine(namespace, { args: [workload], options }));
    const { deeds, ...rest } = data as { readonly deeds: unknown };
    return { ...rest, changes: deeds };
  },
);

/** @throws Failure unless exactly one node has this id or name */
const nodeNamed = (nodes: readonly MapNode[], focus: string): string => {
  const found = nodes.filter(({ id, name }) => id === focus || name === focus).map(({ id }) => id);
  if (found.length === 1) return found.join();
  const problem =
    found.length === 0
      ? `The graph has no node ${focus}: call without \`focus\` to see the nodes`
      : `Several nodes are named ${focus}: give one of the ids ${found.join(', ')}`;
  throw new Failure(EXIT.usage, problem);
};

const serviceGraph = tool(
  'service_graph',
  'Which services, databases and queues call which, with rate, error ratio and p95 latency over the last minute, worst first. Of a large graph it returns the unhealthy or busiest part, or that around `focus`.',
  {
    namespace: anyNamespace.describe('Only the services of this namespace, and their neighbors.'),
    focus: z
      .string()
      .min(1)
      .max(4_096)
      .optional()
      .describe('The name or id of a node: returns it with its callers and callees.'),
  },
  async ({ namespace, focus }, call) => {
    const source = await call.source(namespace);
    const whole = await readView('map', {}, source);
    const id = focus && nodeNamed(required(whole.map).allNodes, focus);
    const { map, ...base } = id ? await readView('map', { focus: id }, source) : whole;
    const { allNodes, nodes, edges, ...rest } = required(map);
    const worst = <T extends Pick<MapNode, 'health'>>(all: readonly T[]) =>
      all.toSorted((a, b) => worstFirst(a.health, b.health));
    return {
      namespace: source.settings.scope ?? '(all)',
      ...base,
      ...rest,
      omittedNodes: rest.totalNodes - nodes.length,
      nodes: worst(nodes),
      edges: worst(edges),
    };
  },
);

const verify = tool(
  'verify',
  'Validates and model-checks policies with the workloads that they act on: broken invariants, lost quorums, oscillation, faults that cannot be healed. Checks the given manifests, or else what runs in a namespace. The verdict Inconclusive is not a pass.',
  {
    namespace: oneNamespace,
    manifests: z
      .string()
      .max(MAX_MANIFEST_CHARACTERS)
      .optional()
      .describe('The YAML or JSON text itself, not a path. It is not sent to the cluster.'),
  },
  async ({ namespace, manifests }, call) => {
    const asked = call.commandLine(namespace, { options: { timeout: VERIFY_TIMEOUT } });
    const { data } = await verifyInput(asked, async () =>
      manifests === undefined
        ? readClusterObjects(await asked.cluster(), false)
        : { ...manifestsInText('manifests', manifests), unread: [] },
    );
    const { verdict, files, isRulesAlone, unread, ...rest } = data;
    return {
      checked: manifests ? 'the given manifests' : `namespace ${(await asked.cluster()).namespace}`,
      verdict,
      missing: generalGaps(data),
      ...rest,
    };
  },
);

const scan = tool(
  'scan',
  'What is broken now, worst first, from the objects of Kubernetes alone: cause, impact, last change and the command that fixes it. It works where Homeostat is not installed. `unseen` says what could not be read, and the verdict Inconclusive is not a pass.',
  { namespace: anyNamespace },
  // Results go to the provider of a model, and masking cannot find every secret in a log.
  ({ namespace }, call) => scanCluster(call.commandLine(namespace, { options: { logs: false } })),
);

/** The tools that remember nothing, in the order in which they are listed. */
export const TOOLS: readonly Tool[] = [
  status,
  listIncidents,
  getIncident,
  whyTool,
  serviceGraph,
  verify,
  scan,
];
