// SPDX-License-Identifier: Apache-2.0

import type { IdentityClaim } from '../../../../base/domain/telemetry/identity-claim.ts';
import type { Distribution, MetricSeries } from '../../../../base/domain/telemetry/metrics.ts';
import { type Columns, VALUE } from '../../decode/columns.ts';
import { AttributeKey } from '../attribute-key.ts';
import type { BatchDraft } from '../batch-draft.ts';
import { ByteTable } from '../byte-table.ts';
import { compactKey, type Source, tenantOfSource, WORKLOAD_NAMES } from '../identity-claim.ts';
import type { Stateful } from '../journal.ts';
import { canonicalAttributes } from './attribute-names.ts';
import { readDeclared } from './declared-names.ts';
import { labelledContainer } from './labelled-container.ts';
import type { MetricName } from './metric-names.ts';
import type { LastPoint } from './series-step.ts';

/** A point with more attributes tells nothing apart that anybody looks at. */
const MAX_ATTRIBUTES = 64;
const MAX_KEY_BYTES = 255;
/** A longer value is kept as its digest. */
const MAX_VALUE_BYTES = 4_096;

/** What is remembered of the newest point of a series. Immutable. */
export interface SeriesState extends LastPoint {
  /** A number, before its unit is converted; the halves are those of an integer. */
  readonly value: number;
  readonly isInt: boolean;
  readonly intLo: number;
  readonly intHi: number;
  /** Of a cumulative histogram: all that it counted. */
  readonly distribution: Distribution | null;
}

/** Keys of the leak detector's gauge that a series is. */
export interface GaugeKeys {
  readonly owner: string;
  readonly scopes: readonly string[];
  readonly claim: IdentityClaim;
  readonly series: string;
  /** See `Labelled`. */
  readonly life: string;
  /** Tells writers apart: processes of one resource may differ in the attributes of the point only. */
  readonly sender: string;
}

/** A metric of one resource as it came, with what its name means. */
export interface MetricRow {
  readonly row: number;
  /** As the sender calls it. */
  readonly text: string;
  readonly unit: string;
  readonly source: Source;
  readonly name: MetricName;
  /** What a value is multiplied by to be in the canonical unit; `undefined`: the unit does not fit. */
  readonly factor: number | undefined;
}

const NO_ATTRIBUTES: ReadonlyMap<string, string> = new Map();

let lastSeriesId = 0;

type Attributes = ReadonlyMap<string, string>;

/** A consumer span of this operation, or with it in its name, waits for messages and processes none. */
const WAITING = /(?:^| )(?:receive|poll|settle)(?: |$)/;
/** The conventions name a server span after its method and its route, if it has one. */
const HTTP_NAME = /^(?:HTTP )?(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS)(?: (.*))?$/;

/** Finds an attribute, also in the spelling of Prometheus. */
const attributeOf = (attributes: Attributes, key: string): string | undefined =>
  attributes.get(key) ?? attributes.get(key.replaceAll('.', '_'));

const routeOf = (attributes: Attributes, name: string): Readonly<Record<string, string>> => {
  if (attributeOf(attributes, 'span.kind') === 'SPAN_KIND_CONSUMER')
    return { 'messaging.destination.name': name };
  const [, method, route = ''] = HTTP_NAME.exec(name) ?? [];
  if (method !== undefined) return { 'http.request.method': method, 'http.route': route };
  return { 'http.route': name || (attributeOf(attributes, 'rpc.method') ?? '') };
};

/**
 * Adds the attributes that a request metric would have to those of the Collector's spanmetrics connector.
 * @returns `undefined`: these spans are no requests
 */
const asRequestAttributes = (attributes: Attributes): Attributes | undefined => {
  const get = (key: string): string | undefined => attributeOf(attributes, key);
  const name = get('span.name') ?? '';
  const operation = get('messaging.operation.type') ?? get('messaging.operation') ?? name;
  if (get('span.kind') === 'SPAN_KIND_CONSUMER' && WAITING.test(operation)) return undefined;
  const isError = (get('status.code') ?? get('otel.status_code'))?.endsWith('ERROR') === true;
  const derived = Object.entries(routeOf(attributes, name)).filter(
    ([key, value]) => value !== '' && get(key) === undefined,
  );
  return new Map([...attributes, ...derived, ['otel.status_code', isError ? 'ERROR' : 'OK']]);
};

const isOutside = ({ claim }: Source, namespace = ''): boolean =>
  namespace !== '' && claim.speaksFor?.includes(namespace) === false;

/** One series of a sender. */
export class KnownSeries implements Stateful<SeriesState | undefined> {
  state: SeriesState | undefined = undefined;
  /** Whose series it is: that of the resource, or the container that its own labels name. */
  readonly source: Source;
  readonly name: MetricName;
  readonly #life: string = '';
  readonly #id: number;
  /** False: its attributes say that it is not what its name stands for. */
  readonly isWanted: boolean;
  /** Its labels name a namespace that its resource may not speak for. */
  readonly isForeign: boolean;
  /** As they came; given up once the canonical series is made. */
  #attributes: ReadonlyMap<string, string>;
  #series: MetricSeries | undefined;
  #elder: MetricSeries | undefined;
  #coded: readonly (readonly [code: number, series: MetricSeries])[] | undefined;
  #gaugeKeys: GaugeKeys | undefined;

  constructor(metric: MetricRow, attributes: ReadonlyMap<string, string>) {
    lastSeriesId += 1;
    this.#id = lastSeriesId;
    if (metric.name.declared !== undefined) {
      const read = readDeclared(metric.source, metric.name.declared, attributes);
      this.source = read?.source ?? metric.source;
      this.name = metric.name;
      this.#attributes = read?.attributes ?? NO_ATTRIBUTES;
      this.isWanted = read !== undefined;
      const { namespace = ['namespace'] } = metric.name.declared.declaration;
      this.isForeign =
        !read && namespace.some((key) => isOutside(metric.source, attributes.get(key)));
      return;
    }
    const labelled = labelledContainer(metric.source, metric.name.quantity, attributes);
    this.source = labelled?.source ?? metric.source;
    this.#life = labelled?.life ?? '';
    this.isForeign =
      metric.name.quantity.name.startsWith('container.') &&
      isOutside(metric.source, attributes.get('namespace'));
    const applies = ({ where }: MetricName): boolean =>
      where === undefined || attributeOf(attributes, where[0]) === where[1];
    this.name = applies(metric.name) ? metric.name : (metric.name.otherwise ?? metric.name);
    const read = this.name.isMadeFromSpans ? asRequestAttributes(attributes) : attributes;
    this.#attributes = labelled?.attributes ?? read ?? NO_ATTRIBUTES;
    const { wherePrefix } = this.name;
    const hasPrefix =
      !wherePrefix || (attributes.get(wherePrefix[0]) ?? '').startsWith(wherePrefix[1]);
    this.isWanted = applies(this.name) && hasPrefix && read !== undefined;
  }

  /** The canonical series. */
  get series(): MetricSeries {
    if (this.#series === undefined) {
      this.#series = this.#canonical(this.name.set ?? {});
      if (this.name.codes === undefined) this.#attributes = NO_ATTRIBUTES;
    }
    return this.#series;
  }

  /** The same series as another sender's: an older process of the same resource writes it too. */
  get elder(): MetricSeries {
    this.#elder ??= { ...this.series, sender: elderOf(this.source.digest) };
    return this.#elder;
  }

  /** The canonical series of each code that the value may be. */
  get coded(): readonly (readonly [code: number, series: MetricSeries])[] {
    if (this.#coded === undefined) {
      const { codes, set = {} } = this.name;
      this.#coded = Object.entries(codes?.texts ?? {}).map(([code, text]) => [
        Number(code),
        this.#canonical({ ...set, [codes!.attribute]: text }),
      ]);
    }
    return this.#coded;
  }

  /** The keys under which the leak detector's gauge is kept. */
  get gaugeKeys(): GaugeKeys {
    this.#gaugeKeys ??= this.#makeGaugeKeys();
    return this.#gaugeKeys;
  }

  #makeGaugeKeys(): GaugeKeys {
    const { claim, podKeys } = this.source;
    const quantity = this.name.gauge!.quantity;
    const isPod = this.name.quantity.scope === 'pod';
    const { container, ...podClaim } = claim;
    const { attributes } = this.series;
    const { digest } = this.source;
    return {
      owner: compactKey(JSON.stringify([quantity, podKeys[0], isPod ? '' : (container ?? '')])),
      scopes: podKeys.map((pod) => `${quantity} ${pod}`),
      claim: isPod ? podClaim : claim,
      series: `${this.#id}`,
      life: this.#life,
      sender:
        attributes.length === 0 ? digest : compactKey(`${digest}${JSON.stringify(attributes)}`),
    };
  }

  #canonical(set: Readonly<Record<string, string>>): MetricSeries {
    const { quantity, where } = this.name;
    const { source } = this;
    const attributes = new Map(this.#attributes);
    // It is the same in all points that count, and the newer name does not have it.
    if (where !== undefined) attributes.delete(where[0]);
    for (const key of quantity.fromResource ?? []) {
      const name = source.names.get(key);
      if (name !== undefined && !attributes.has(key)) attributes.set(key, name);
    }
    const via =
      source.claim.polled ??
      this.name.declared?.declaration.exporter ??
      (this.name.isMadeFromSpans && 'spanmetrics');
    const kind = quantity.workload;
    const workload = kind === undefined ? undefined : source.names.get(WORKLOAD_NAMES[kind]!);
    return {
      claim: source.claim,
      scope: quantity.scope,
      ...(via !== undefined && { via }),
      ...(kind !== undefined && workload !== undefined && { workload: { kind, name: workload } }),
      quantity: quantity.name,
      attributes: canonicalAttributes(quantity, attributes, set),
      sender: source.digest,
      instance: source.instance,
    };
  }
}

/** Names the older processes of a resource apart from the youngest, which has the resource's digest. */
export const elderOf = (digest: string): string => `${digest} elder`;

/** Finds the series of points by their bytes, without a string and without an object for each. */
export class SeriesCache {
  readonly table: ByteTable<KnownSeries>;
  readonly #key = new AttributeKey();
  #prefixOf: MetricRow | undefined;
  #prefixLength = 0;

  /** @param maxSeries at least 2 */
  constructor(maxSeries: number) {
    this.table = new ByteTable(maxSeries, ({ source }) => tenantOfSource(source));
  }

  /** Finds or makes the series of a point; `undefined` when it has too many attributes. */
  find(draft: BatchDraft, metric: MetricRow, point: number): KnownSeries | undefined {
    const { columns } = draft;
    const range = {
      first: columns.points.firstAttribute[point]!,
      count: columns.points.attributeCount[point]!,
    };
    if (range.count > MAX_ATTRIBUTES) return undefined;
    const key = this.#key;
    if (this.#prefixOf === metric) key.reset(this.#prefixLength);
    else this.#putPrefix(draft, metric);
    key.attributes(columns, columns.attributes, range);
    key.finish();
    const known = this.table.get(key.key, key.keyLength);
    if (known !== undefined) return known;
    const made = new KnownSeries(metric, readAttributes(columns, range.first, range.count));
    this.table.add(key.key, key.keyLength, made);
    return made;
  }

  /** Identity of a series: resource, scope, name, unit, kind; then its attributes. */
  #putPrefix(draft: BatchDraft, metric: MetricRow): void {
    const key = this.#key;
    const { metrics } = draft.columns;
    key.reset();
    key.number(metric.source.id);
    key.number(
      metrics.kind[metric.row]! * 16 +
        metrics.isMonotonic[metric.row]! * 4 +
        metrics.temporality[metric.row]!,
    );
    key.text(draft.scopeName(metrics.scope[metric.row]!));
    key.text(metric.text);
    key.text(metric.unit);
    this.#prefixOf = metric;
    this.#prefixLength = key.length;
  }
}

const readAttributes = (
  columns: Columns,
  first: number,
  count: number,
): ReadonlyMap<string, string> => {
  const table = columns.attributes;
  const found = new Map<string, string>();
  for (let row = first; row < first + count; row += 1) {
    if (table.keyLength[row]! > MAX_KEY_BYTES) continue;
    const key = columns.text(table.keyOffset[row]!, table.keyLength[row]!);
    const value = valueText(columns, row);
    if (value !== undefined) found.set(key, value);
  }
  return found;
};

/** A value as text; what has no plain text (lists, bytes) tells nothing apart. */
const valueText = (columns: Columns, row: number): string | undefined => {
  const table = columns.attributes;
  switch (table.kind[row]) {
    case VALUE.string:
      return table.length[row]! > MAX_VALUE_BYTES
        ? undefined
        : compactKey(columns.text(table.offset[row]!, table.length[row]!));
    case VALUE.int:
      return String(
        BigInt.asIntN(64, (BigInt(table.intHi[row]!) << 32n) | BigInt(table.intLo[row]!)),
      );
    case VALUE.bool:
      return table.number[row] === 1 ? 'true' : 'false';
    case VALUE.double:
      return String(table.number[row]);
    default:
      return undefined;
  }
};
