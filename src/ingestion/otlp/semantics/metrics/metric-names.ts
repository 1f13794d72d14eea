// SPDX-License-Identifier: Apache-2.0
/**
 * What the name of a metric means. The tables are in `names/`; here they become one map that knows
 * each name under which a quantity may come: the canonical one, older ones, and both in the spelling
 * of Prometheus (`http_server_request_duration_seconds`, `..._total`).
 */

import type { GaugeQuantity } from '../../../../base/domain/telemetry/telemetry.ts';
import type { Declaration } from '../../../declared/declaration.ts';
import { CONTAINER } from './names/container.ts';
import { DB } from './names/db.ts';
import { DOTNET } from './names/dotnet.ts';
import { ETCD } from './names/etcd.ts';
import { GO } from './names/go.ts';
import { HTTP } from './names/http.ts';
import { JVM } from './names/jvm.ts';
import { KAFKA } from './names/kafka.ts';
import { KUBERNETES } from './names/kubernetes.ts';
import { MESSAGING } from './names/messaging.ts';
import { POLLED } from './names/polled.ts';
import { PROCESS } from './names/process.ts';
import type { Dimension, OldName, OldNames, Quantity } from './names/quantity.ts';
import { REDIS } from './names/redis.ts';
import { RPC } from './names/rpc.ts';
import { SQL_SERVERS } from './names/sql-servers.ts';
import { SYSTEM } from './names/system.ts';
import { TELEMETRY_HEALTH } from './names/telemetry-health.ts';
import { V8JS } from './names/v8js.ts';
import { CANONICAL_UNIT } from './units.ts';

/** The tables by area, in the order of the reference page. */
export const AREAS: Readonly<Record<string, readonly Quantity[]>> = {
  HTTP,
  RPC,
  Databases: DB,
  Messaging: MESSAGING,
  Containers: CONTAINER,
  Processes: PROCESS,
  Kubernetes: KUBERNETES,
  'Java virtual machine': JVM,
  'Node.js': V8JS,
  Go: GO,
  '.NET': DOTNET,
  Machines: SYSTEM,
  Kafka: KAFKA,
  etcd: ETCD,
  Redis: REDIS,
  'PostgreSQL and MySQL': SQL_SERVERS,
  'Derived from Prometheus': POLLED,
  'Health of the telemetry': TELEMETRY_HEALTH,
};

/** All quantities. */
export const QUANTITIES: readonly Quantity[] = Object.values(AREAS).flat();

/** What one name means. */
export interface MetricName extends Omit<OldName, 'name' | 'unit' | 'isForeign'> {
  readonly quantity: Quantity;
  /** Of two names that one source reports for one quantity the higher rank is kept. */
  readonly rank: number;
  /** Unit of the values when the point names none. */
  readonly unit: string;
  /** The gauge of the leak detector that it is, and how it ranks among the names of that. */
  readonly gauge?: { readonly quantity: GaugeQuantity; readonly rank: number };
  /** The name that took this one's place; the sender is told. */
  readonly renamedTo?: string;
  /** What it means in the points that `where` leaves out. */
  readonly otherwise?: MetricName;
  /** Set for a declared metric, with the namespaces whose series may name a pod in another. */
  readonly declared?: {
    readonly declaration: Declaration;
    readonly trustedNamespaces: readonly string[];
  };
}

const CANONICAL_RANK = 100;
/** The spelling of Prometheus comes just below the name itself. */
const PROMETHEUS_STEP = 0.5;
const GAUGE_STEP = 0.1;

const UNIT_SUFFIX: Readonly<Record<string, string>> = {
  s: '_seconds',
  ms: '_milliseconds',
  By: '_bytes',
};

const suffixOf = (dimension: Dimension, unit: string): string =>
  dimension === 'ratio' ? '_ratio' : (UNIT_SUFFIX[unit] ?? '');

/** Gives the other spellings of a name that Prometheus exporters and the Collector's receiver make. */
export const prometheusForms = (
  name: string,
  quantity: Pick<Quantity, 'kind' | 'dimension'>,
  unit: string,
): readonly string[] => {
  const total = quantity.kind === 'increment' ? '_total' : '';
  const suffix = suffixOf(quantity.dimension, unit);
  const trimmed = (text: string, end: string): string =>
    end !== '' && text.endsWith(end) ? text.slice(0, -end.length) : text;
  const base = trimmed(trimmed(name.replaceAll('.', '_'), '_total'), suffix);
  const forms = new Set([base, base + suffix, base + total, base + suffix + total]);
  forms.delete(name);
  return [...forms];
};

interface Entry {
  readonly name: string;
  readonly meaning: MetricName;
}

const oldEntry = (quantity: Quantity, old: string | OldName, generation: number): Entry => {
  const { name, isForeign, ...rest } = typeof old === 'string' ? { name: old } : old;
  const gauge = quantity.gauge && {
    gauge: { ...quantity.gauge, rank: quantity.gauge.rank - GAUGE_STEP * (generation + 1) },
  };
  return {
    name,
    meaning: {
      unit: CANONICAL_UNIT[quantity.dimension],
      ...rest,
      quantity,
      rank: CANONICAL_RANK - 1 - generation,
      ...gauge,
      // A name without dots is another system's own, not an old one of the conventions.
      ...(isForeign !== true && name.includes('.') && { renamedTo: quantity.name }),
    },
  };
};

const namesOf = (quantity: Quantity): readonly Entry[] => {
  const canonical: MetricName = {
    quantity,
    rank: CANONICAL_RANK,
    unit: CANONICAL_UNIT[quantity.dimension],
    ...(quantity.gauge && { gauge: quantity.gauge }),
    ...(quantity.isCounterGauge && { isCounterGauge: true }),
  };
  const old: OldNames = quantity.old ?? [];
  return [
    { name: quantity.name, meaning: canonical },
    ...old.flatMap((names, generation) =>
      [names].flat().map((each) => oldEntry(quantity, each, generation)),
    ),
  ];
};

const NAMES = ((): ReadonlyMap<string, MetricName> => {
  const entries = QUANTITIES.flatMap(namesOf);
  const names = new Map<string, MetricName>();
  for (const { name, meaning } of entries) {
    const first = names.get(name);
    if (first !== undefined && !(first.isMadeFromSpans && meaning.isMadeFromSpans))
      throw new Error(`the metric ${name} has two meanings`);
    names.set(name, first === undefined ? meaning : { ...first, otherwise: meaning });
  }
  for (const [name, meaning] of [...names]) {
    const { renamedTo: _, ...rest } = meaning;
    const spelled = { ...rest, rank: meaning.rank - PROMETHEUS_STEP };
    for (const form of prometheusForms(name, meaning.quantity, meaning.unit)) {
      if (!names.has(form)) names.set(form, spelled);
    }
  }
  return names;
})();

/** The Python SDK's older name, one for each implementation: process.runtime.cpython.memory. */
const OLD_RUNTIME_MEMORY = /^process\.runtime\.[a-z0-9_]{1,32}\.memory$/;
const RUNTIME_MEMORY: MetricName = {
  quantity: NAMES.get('process.memory.usage')!.quantity,
  rank: CANONICAL_RANK - 50,
  unit: 'By',
  where: ['type', 'rss'],
  gauge: { quantity: 'process.memory.usage', rank: 1 },
  renamedTo: 'process.memory.usage',
};

/** Finds what the name of a metric means; `undefined`: nothing downstream uses it. */
export const metricName = (name: string): MetricName | undefined =>
  NAMES.get(name) ?? (OLD_RUNTIME_MEMORY.test(name) ? RUNTIME_MEMORY : undefined);
