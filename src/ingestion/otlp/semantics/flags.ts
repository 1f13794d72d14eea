// SPDX-License-Identifier: Apache-2.0
/**
 * Reads feature flags and changes of configuration. The semantic conventions have renamed the event of an evaluation and
 * its result several times, but never `feature_flag.key`, so any span, span event or log record with that key counts.
 */

import { hash } from 'node:crypto';
import { hasCredential, redact } from '../../../base/domain/redact.ts';
import type { ToldChange } from '../../../base/domain/telemetry.ts';
import { type AttributeTable, type Columns, VALUE } from '../decode/columns.ts';
import {
  type AttributeRange,
  attributeRow,
  attributeText,
  MAX_TEXT_BYTES,
} from './attribute-text.ts';
import { nanoToMs } from './batch-draft.ts';
import type { Context } from './normaliser-state.ts';
import { FLAG_ATTRIBUTE } from './spans/wanted-attributes.ts';

/** The conventions have no event for a change of configuration: these are the names that people give it. */
const CHANGE_EVENT =
  /(?:^|\.)(?:config|configuration|feature_flag)\.(?:changed?|updated?|reload(?:ed)?)$/;
/** A variant that may be shown. Providers without variants send the value instead, which may be confidential. */
const PLAIN_VARIANT = /^(?:[a-z][a-z_-]{0,19}\d{0,3}|\d{1,3}(?:%|[a-z]{1,3})?)$/i;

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

/** Reads the flags on spans and their events. Every request may have some, so repeats are dropped. */
export const normaliseSpanFlags = ({ draft }: Context): void => {
  const { columns } = draft;
  const { events, spans, attributes, detailAttributes, wanted } = columns;
  const id = wanted?.id(FLAG_ATTRIBUTE.key);
  // Most requests have no flag at all, which one scan of a column shows.
  const mayHave = ({ key, rows }: AttributeTable): boolean =>
    id === undefined || key.subarray(0, rows).includes(id);
  const seen = new Set<string>();
  const take = (change: ToldChange, span: number, lo: number, hi: number): void => {
    if (draft.refusedTime(lo, hi) !== undefined) return;
    const scope = spans.scope[span]!;
    const key = `${scope} ${change.flag} ${change.variant}`;
    if (seen.has(key)) return;
    seen.add(key);
    draft.changes.push({ claim: draft.source(scope).claim, timeMs: nanoToMs(lo, hi), ...change });
  };
  const changeAt = (
    table: AttributeTable,
    first: number,
    count: number,
  ): ToldChange | undefined => {
    for (let row = first; row < first + count; row += 1)
      if (id === undefined || table.key[row] === id)
        return changeOf(columns, table, { first, count });
    return undefined;
  };
  if (mayHave(detailAttributes)) {
    for (let row = 0; row < events.rows; row += 1) {
      const change = changeAt(
        detailAttributes,
        events.firstAttribute[row]!,
        events.attributeCount[row]!,
      );
      if (change) take(change, events.span[row]!, events.timeLo[row]!, events.timeHi[row]!);
    }
  }
  if (!mayHave(attributes)) return;
  for (let row = 0; row < spans.rows; row += 1) {
    const change = changeAt(attributes, spans.firstAttribute[row]!, spans.attributeCount[row]!);
    if (change) take(change, row, spans.startLo[row]!, spans.startHi[row]!);
  }
};
