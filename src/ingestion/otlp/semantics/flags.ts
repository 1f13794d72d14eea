// SPDX-License-Identifier: Apache-2.0
/**
 * Reads feature flags and changes of configuration. The semantic conventions have renamed the event of an evaluation and
 * its result several times, but never `feature_flag.key`, so any span, span event or log record with that key counts.
 */

import { hash } from 'node:crypto';
import { HashCache } from '../../../base/domain/runtime/hash-cache.ts';
import { valueHasher } from '../../../base/domain/runtime/hash-value.ts';
import type { ToldChange } from '../../../base/domain/telemetry/telemetry.ts';
import { hasCredential, redact } from '../../../base/domain/text/redact.ts';
import { type AttributeTable, type Columns, VALUE } from '../decode/columns.ts';
import {
  type AttributeRange,
  attributeRow,
  attributeText,
  HASH_SEED,
  hashText,
  MAX_TEXT_BYTES,
} from './attribute-text.ts';
import { type BatchDraft, nanoToMs } from './batch-draft.ts';
import { FLAG_ATTRIBUTE } from './spans/wanted-attributes.ts';

/** The conventions have no event for a change of configuration: these are the names that people give it. */
const CHANGE_EVENT =
  /(?:^|\.)(?:config|configuration|feature_flag)\.(?:changed?|updated?|reload(?:ed)?)$/;
/** A variant that may be shown. Providers without variants send the value instead, which may be confidential. */
const PLAIN_VARIANT = /^(?:[a-z][a-z_-]{0,19}\d{0,3}|\d{1,3}(?:%|[a-z]{1,3})?)$/i;

const VARIANT_KEYS = [FLAG_ATTRIBUTE.variant, FLAG_ATTRIBUTE.oldVariant];
const KEPT_EVALUATIONS = 1_024;

const hashValue = valueHasher(HASH_SEED);
const hidden = (value: string | Uint8Array): string => `#${hash('sha1', value, 'base64')}`;

const valueAt = (columns: Columns, table: AttributeTable, row: number): string | undefined => {
  const kind = row < 0 ? VALUE.none : table.kind[row];
  if (kind === VALUE.none) return undefined;
  if (kind === VALUE.bool) return String(table.number[row] === 1);
  if (kind === VALUE.int) return hidden(`${table.intHi[row]} ${table.intLo[row]}`);
  if (kind === VALUE.double) return hidden(`${table.number[row]}`);
  return hidden(columns.slice(table.offset[row]!, Math.min(MAX_TEXT_BYTES, table.length[row]!)));
};

/** @param body the row of a log record's body, where some versions of the conventions have the value; -1: none */
export const changeOf = (
  columns: Columns,
  table: AttributeTable,
  range: AttributeRange,
  { event = '', body = -1 }: { readonly event?: string | undefined; readonly body?: number } = {},
): ToldChange | undefined => {
  const said = (key: string) => attributeText(columns, table, range, key);
  const key = said(FLAG_ATTRIBUTE.key);
  const flag = key && redact(key);
  if (event !== '' && CHANGE_EVENT.test(event)) return { flag };
  if (flag === undefined) return undefined;
  const name = said(FLAG_ATTRIBUTE.variant) ?? said(FLAG_ATTRIBUTE.oldVariant);
  if (name !== undefined) {
    const isPlain = PLAIN_VARIANT.test(name) && !hasCredential(`${flag}: ${name}`);
    return { flag, variant: isPlain ? name : hidden(name) };
  }
  const isInBody = event.startsWith('feature_flag') && columns.bodies.kind[body] === VALUE.kvlist;
  const variant =
    valueAt(columns, table, attributeRow(columns, table, range, FLAG_ATTRIBUTE.value)) ??
    (isInBody ? valueAt(columns, columns.bodies, body) : undefined);
  return variant === undefined ? undefined : { flag, variant };
};

/** Hashes all that {@link changeOf} reads of a span or its event. */
const hashFlag = (columns: Columns, table: AttributeTable, range: AttributeRange): number => {
  const flag = attributeRow(columns, table, range, FLAG_ATTRIBUTE.key);
  const hash = hashText(HASH_SEED, columns, table, flag);
  for (const key of VARIANT_KEYS) {
    const row = attributeRow(columns, table, range, key);
    const length = row >= 0 && table.kind[row] === VALUE.string ? table.length[row]! : 0;
    if (length > 0 && length <= MAX_TEXT_BYTES) return hashText(hash, columns, table, row);
  }
  const value = attributeRow(columns, table, range, FLAG_ATTRIBUTE.value);
  return hashText(hashValue(valueAt(columns, table, value) ?? ''), columns, table, flag);
};

interface Evaluation {
  readonly change: ToldChange | undefined;
  /** Equal for equal changes. */
  readonly key: string;
}

/** Reads the flags on spans and their events. Every request may have some, so each is masked once, and repeats are dropped. */
export class SpanFlags {
  readonly #known = new HashCache<Evaluation>(KEPT_EVALUATIONS);

  normalise(draft: BatchDraft): void {
    const { columns } = draft;
    const { events, spans, attributes, detailAttributes } = columns;
    const scopes = new Map<string, Set<number>>();
    const take = ({ change, key }: Evaluation, span: number, lo: number, hi: number): void => {
      const scope = spans.scope[span]!;
      const seen = scopes.get(key) ?? new Set();
      if (change === undefined || seen.has(scope) || draft.refusedTime(lo, hi) !== undefined)
        return;
      scopes.set(key, seen.add(scope));
      draft.changes.push({ claim: draft.source(scope).claim, timeMs: nanoToMs(lo, hi), ...change });
    };
    this.#scan(columns, detailAttributes, events, (found, row) =>
      take(found, events.span[row]!, events.timeLo[row]!, events.timeHi[row]!),
    );
    this.#scan(columns, attributes, spans, (found, row) =>
      take(found, row, spans.startLo[row]!, spans.startHi[row]!),
    );
  }

  #scan(
    columns: Columns,
    table: AttributeTable,
    { rows, firstAttribute, attributeCount }: Columns['spans' | 'events'],
    take: (found: Evaluation, row: number) => void,
  ): void {
    // Without a set of wanted keys, all have the id 0.
    const id = columns.wanted?.id(FLAG_ATTRIBUTE.key) ?? 0;
    const { key, rows: end } = table;
    for (let at = 0, row = 0; at < end; at += 1) {
      if (key[at] !== id) continue;
      while (row < rows && firstAttribute[row]! + attributeCount[row]! <= at) row += 1;
      // The attributes of links lie between those of events.
      if (row === rows || at < firstAttribute[row]!) continue;
      const range = { first: firstAttribute[row]!, count: attributeCount[row]! };
      take(this.#read(columns, table, range), row);
      row += 1;
    }
  }

  #read(columns: Columns, table: AttributeTable, range: AttributeRange): Evaluation {
    const hash = hashFlag(columns, table, range);
    const known = this.#known.get(hash);
    if (known !== undefined) return known;
    const change = changeOf(columns, table, range);
    return this.#known.set(hash, { change, key: `${change?.flag} ${change?.variant}` });
  }
}
