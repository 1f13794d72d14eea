// SPDX-License-Identifier: Apache-2.0
/** Checks of the pod template. */
import { selectorMatches } from '../../../base/domain/cluster/label-selector.ts';
import { parseQuantity } from '../../../base/domain/text/quantity-text.ts';
import { at, countAt, listAt, textAt, textsAt } from '../../../kubernetes/objects/raw-json.ts';
import { selectorAt } from '../../../kubernetes/objects/selecting-facts.ts';
import { groupKindOf, hasPrimary } from '../group-kind.ts';
import { type Inventory, isBrokenSelector, podLabelsOf } from '../inventory.ts';
import { HOSTNAME } from '../model/world.ts';
import {
  type Check,
  type Container,
  containersOf,
  hasDefault,
  isSet,
  mainContainerOf,
  nameOf,
  podField,
  podSpecOf,
  uses,
} from './obstacle.ts';

const MIB = 2 ** 20;
const SUGGESTED_LIMIT_MIB = 512;
const DEFAULT_GRACE_SECONDS = 30;

const memoryOf = (raw: unknown, list: 'requests' | 'limits'): number | null => {
  const amount = at(raw, 'resources', list, 'memory');
  return typeof amount === 'object' ? null : parseQuantity(String(amount));
};

const suggestedLimit = ({ raw }: Container): string =>
  `${Math.max(SUGGESTED_LIMIT_MIB, Math.ceil((2 * (memoryOf(raw, 'requests') ?? 0)) / MIB))}Mi`;

/** The kubelet takes zero for no limit. */
const hasLimit = (raw: unknown): boolean =>
  isSet(raw, 'resources', 'limits', 'memory') && memoryOf(raw, 'limits') !== 0;

/** A leak is measured against the limit. That of a sidecar is only a note while another container has one. */
export const memoryLimits: Check = (inventory) => {
  if (!uses(inventory, 'MemoryLeak', 'resize')) return [];
  if (hasLimit(podSpecOf(inventory)) || hasDefault(inventory, 'default', 'memory')) return [];
  const containers = containersOf(inventory);
  const isPartial = containers.some(({ raw }) => hasLimit(raw));
  const main = mainContainerOf(inventory);
  return containers.flatMap((container) =>
    hasLimit(container.raw)
      ? []
      : {
          rule: 'NoMemoryLimit',
          level: isPartial && container.raw !== main?.raw ? 'note' : 'warning',
          field: container.field('resources'),
          message: `container ${container.name} of ${nameOf(inventory)} has no memory limit, so a leak in it is neither predicted nor healed, and can fill its node. Choose a limit above its peak`,
          edits: [
            {
              ...container.field('resources', 'limits', 'memory'),
              value: suggestedLimit(container),
            },
          ],
        },
  );
};

/** The port to which a Service sends, else the first that a container declares. */
const servingPort = (inventory: Inventory) => {
  const containers = containersOf(inventory);
  const targets = inventory.selecting
    .filter(({ id, raw }) => {
      const matchLabels = textsAt(raw, 'spec', 'selector');
      const hasSelector = id.kind === 'Service' && Object.keys(matchLabels).length > 0;
      return hasSelector && selectorMatches({ matchLabels }, podLabelsOf(inventory.workload));
    })
    .flatMap(({ raw }) => listAt(raw, 'spec', 'ports'))
    .filter(isTcp)
    .map((each) => at(each, 'targetPort') ?? at(each, 'port'));
  const declared = containers.flatMap((container) =>
    listAt(container.raw, 'ports')
      .filter(isTcp)
      .map((each) => ({ container, port: at(each, 'containerPort'), name: at(each, 'name') })),
  );
  const served = declared.find(
    ({ port, name }) => targets.includes(port) || targets.includes(name),
  );
  const [container] = containers;
  const port = targets.find((each) => typeof each === 'number');
  return served ?? (container && port ? { container, port } : declared[0]);
};

const isTcp = (port: unknown): boolean => ['', 'TCP'].includes(textAt(port, 'protocol'));

/** The check of a liveness probe, without its delays, and without its grace period, which a readiness probe may not have. */
const checkOf = (probe: unknown) => {
  const name = ['httpGet', 'grpc', 'tcpSocket', 'exec'].find((each) => isSet(probe, each));
  const timeoutSeconds = countAt(probe, 0, 'timeoutSeconds');
  return name && { [name]: at(probe, name), ...(timeoutSeconds > 0 && { timeoutSeconds }) };
};

/**
 * The probe of a sidecar counts only if that sidecar takes the requests. A pod that listens on no port takes none before
 * it is ready, so that is only a note.
 */
export const readinessProbe: Check = (inventory) => {
  const main = mainContainerOf(inventory);
  if (main === undefined || !uses(inventory, 'restart', 'restartWorkload', 'rollback', 'autoscale'))
    return [];
  const serving = servingPort(inventory);
  const container = serving?.container ?? main;
  if ([main, container].some(({ raw }) => isSet(raw, 'readinessProbe'))) return [];
  const value =
    checkOf(at(container.raw, 'livenessProbe')) ??
    (serving && { tcpSocket: { port: serving.port } });
  return [
    {
      rule: 'NoReadinessProbe',
      level: serving === undefined ? 'note' : 'warning',
      field: container.field(),
      message: `container ${container.name} of ${nameOf(inventory)} has no readiness probe, so a new pod counts as Ready before it can work: a restart evicts the previous pod too early, and no failing probe can confirm that a pod is stuck${value ? '' : '. Add a probe that fails while the program makes no progress'}`,
      edits: value ? [{ ...container.field('readinessProbe'), value }] : [],
    },
  ];
};

const SECONDS: Readonly<Record<string, number>> = { '': 1, s: 1, m: 60, h: 3_600 };
const COMMENT = /(?<!\S)#.*/g;
const VARIABLE = /\$(?:\{(\w+)\}|(\w+))/g;
/** Not one that `&` sends to the background. */
const SLEEP = /(?<![\w-])sleep\s+(\d+(?:\.\d+)?)([smh]?)(?![\w.]|[ \t]*&(?![&>]))/g;
const ALTERNATIVE = /\b(?:else|elif)\b|;;|\|\|/;

const sleepsIn = (script: string): number =>
  [...script.matchAll(SLEEP)].reduce(
    (sum, [, amount, unit = '']) => sum + Number(amount) * (SECONDS[unit] ?? 1),
    0,
  );

/**
 * Returns the seconds of a container's `sleep` action, or of the calls of sleep(1) in the longest branch of its command.
 * Of a preStop hook, only the sleeps can be known from a manifest.
 */
const preStopSeconds = (container: unknown): number => {
  const hook = at(container, 'lifecycle', 'preStop');
  const valueNamed = (name: unknown): string =>
    textAt(
      listAt(container, 'env').findLast((each) => at(each, 'name') === name),
      'value',
    );
  const script = listAt(hook, 'exec', 'command')
    .filter((word) => typeof word !== 'object')
    .join(' ')
    .replaceAll(COMMENT, '')
    .replaceAll(VARIABLE, (_, braced, plain) => valueNamed(braced ?? plain) || '?')
    .replaceAll(/["']/g, '');
  const longest = script.split(ALTERNATIVE).reduce((most, x) => Math.max(most, sleepsIn(x)), 0);
  return Math.ceil(countAt(hook, 0, 'sleep', 'seconds') + longest);
};

/** The hook counts against the grace period, and SIGTERM comes only after it. */
export const gracePeriod: Check = (inventory) => {
  const name = 'terminationGracePeriodSeconds';
  const grace = countAt(podSpecOf(inventory), DEFAULT_GRACE_SECONDS, name);
  const [slowest] = containersOf(inventory).toSorted(
    (a, b) => preStopSeconds(b.raw) - preStopSeconds(a.raw),
  );
  const seconds = preStopSeconds(slowest?.raw);
  if (slowest === undefined || seconds === 0 || seconds < grace) return [];
  return [
    {
      rule: 'GracePeriodTooShort',
      level: 'warning',
      field: slowest.field('lifecycle', 'preStop'),
      message: `the preStop hook of container ${slowest.name} of ${nameOf(inventory)} sleeps ${seconds} s, and the grace period is ${grace} s, so every restart, rollback and scale-down kills the container before it has finished its requests`,
      edits: [{ ...podField(inventory, name), value: seconds + DEFAULT_GRACE_SECONDS }],
    },
  ];
};

const [REQUIRED, PREFERRED] = ['required', 'preferred'].map(
  (strength) => `${strength}DuringSchedulingIgnoredDuringExecution`,
) as [string, string];

/** The scheduler ignores a preference when nodes are short, so that is a note. */
export const voterPlacement: Check = (inventory) => {
  const { workload } = inventory;
  const kind = groupKindOf(inventory);
  if (kind === null) return [];
  const voters = countAt(workload.raw, 1, 'spec', 'replicas');
  if (voters < 2) return [];
  const spec = podSpecOf(inventory);
  const isAboutItself = (term: unknown): boolean =>
    isSet(term, 'labelSelector') &&
    !isBrokenSelector(at(term, 'labelSelector')) &&
    selectorMatches(selectorAt({ spec: term }, 'labelSelector'), podLabelsOf(workload));
  const terms = (strength: string) => listAt(spec, 'affinity', 'podAntiAffinity', strength);
  // One node can have as many voters as the skew while others have none.
  const constraints = listAt(spec, 'topologySpreadConstraints')
    .filter(isAboutItself)
    .filter((each) => countAt(each, 1, 'maxSkew') < Math.max(2, voters / 2));
  const isForced = (each: unknown) => textAt(each, 'whenUnsatisfiable') === 'DoNotSchedule';
  if (terms(REQUIRED).some(isAboutItself) || constraints.some(isForced)) return [];
  const isPreferred =
    constraints.length > 0 ||
    terms(PREFERRED).some((each) => isAboutItself(at(each, 'podAffinityTerm')));
  const term = { topologyKey: HOSTNAME, labelSelector: at(workload.raw, 'spec', 'selector') };
  return [
    {
      rule: 'VotersShareNode',
      level: isPreferred ? 'note' : 'warning',
      field: podField(inventory, 'affinity'),
      message: `the ${hasPrimary(kind) ? 'members' : 'voters'} of ${nameOf(inventory)} may share a node${isPreferred ? ', since spreading them is only preferred' : ''}. If that node is lost ${hasPrimary(kind) ? 'with the primary, too few may be left to replace it' : 'the group can lose its majority, and without one no leader is moved and no member repaired'}`,
      edits: [
        {
          ...podField(inventory, 'affinity', 'podAntiAffinity', REQUIRED),
          value: [...terms(REQUIRED), term],
        },
      ],
    },
  ];
};
