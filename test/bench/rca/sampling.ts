// SPDX-License-Identifier: Apache-2.0
// What the diagnosis loses behind a Collector that counts every span and passes on few traces.
import { crc32 } from 'node:zlib';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { tableLines } from '../ingest/rows.ts';
import type { Answer } from './held-out.ts';
import { type Item, requestMetric } from './stage.ts';

const FLUSH_MS = 15_000;

interface SpanJson {
  readonly traceId: string;
  readonly kind: number;
  readonly startTimeUnixNano: string;
  readonly status?: object;
}

const spanOf = ({ json }: Item): SpanJson => json as SpanJson;

/** Keeps some whole traces and everything else, and adds a request metric of all server spans. */
export const sampled = (items: readonly Item[], share: number): readonly Item[] => {
  const served = items.filter(
    (item) => item.signal === 'traces' && spanOf(item).kind === SPAN_KIND.server,
  );
  const flushOf = ({ atMs }: Item): number => Math.ceil(atMs / FLUSH_MS) * FLUSH_MS;
  const metrics = [...Map.groupBy(served, (item) => `${item.pod} ${flushOf(item)}`).values()].map(
    (all) => {
      const { service, pod } = all[0]!;
      const atMs = flushOf(all[0]!);
      const requests = all.map((item) => ({
        seconds: Math.max(0, item.atMs / 1e3 - Number(spanOf(item).startTimeUnixNano) / 1e9),
        isFailed: spanOf(item).status !== undefined,
      }));
      return requestMetric({ service, pod }, [atMs - FLUSH_MS, atMs], requests);
    },
  );
  const isKept = (item: Item): boolean =>
    item.signal !== 'traces' || crc32(spanOf(item).traceId) < share * 2 ** 32;
  return [...items.filter(isKept), ...metrics];
};

type Answers = ReadonlyMap<string, readonly Answer[]>;

const COLUMNS: Readonly<Record<string, (answer: Answer) => unknown>> = {
  'cause first': ({ rank }) => rank === 1,
  'one-line rule': ({ incident }) => incident.byRule === incident.root,
  'within three': ({ rank }) => rank <= 3,
  'named as sure': ({ isSure }) => isSure,
  'an innocent as sure': ({ innocent }) => innocent,
  'nothing seen': ({ found }) => found.length === 0,
};

/** A simulated fault draws its strength after the sampler has drawn, so only the first word of an id is the same. */
const nameOf = ({ incident }: Answer): string | undefined => incident.id.split(' ')[0];

/** Compares the answers to the same incidents with all traces and with few. */
export const samplingLines = (share: number, whole: Answers, few: Answers): readonly string[] => [
  `what sampling costs: with all traces -> with ${Math.round(100 * share)} % of them and request metrics`,
  ...tableLines(
    ['', 'incidents', ...Object.keys(COLUMNS)],
    [...few].map(([name, after]) => {
      const names = new Set(after.map(nameOf));
      const before = (whole.get(name) ?? []).filter((each) => names.has(nameOf(each)));
      const counts = Object.values(COLUMNS).map(
        (isSo) => `${before.filter(isSo).length} -> ${after.filter(isSo).length}`,
      );
      return [name, String(after.length), ...counts];
    }),
  ),
];
