// SPDX-License-Identifier: Apache-2.0
/** Hides the values of variables and arguments, and annotations with a credential, in a pod template, for readers who may not get its workload. */

import { isRecord } from '../../base/domain/runtime/json.ts';
import { hasCredential, redact } from '../../base/domain/text/redact.ts';
import { MASK } from '../../base/domain/text/redaction/rule.ts';
import { textAt } from './raw-json.ts';

const PROGRAM = /^[\w./-]+$/;
/** Maps that configure agents, sidecars and volume drivers. */
const FREE_FORM = /\/(?:annotations|volumeAttributes|options)$/;

/** A value with one credential may have more, so all of it is masked. */
const maskedEntry = (key: string, value: unknown): unknown => {
  if (typeof value !== 'string') return value;
  const entry = /checksum/i.test(key) ? value : `${key.replace(/^.*\//, '')}=${value}`;
  return redact(value) !== value || hasCredential(entry) ? MASK : value;
};

const maskedText = (text: string, path: string, parent: unknown): string => {
  if (path.endsWith('/command/0') && PROGRAM.test(text)) return text;
  if (/\/(?:env\/\d+\/value|(?:args|command)\/\d+)$/.test(path)) return MASK;
  // The arguments of an HTTP probe or hook.
  if (path.endsWith('/httpGet/path') && hasCredential(text))
    return text.replace(/\?.*/s, `?${MASK}`);
  return /\/httpHeaders\/\d+\/value$/.test(path) &&
    hasCredential(`${textAt(parent, 'name')}=${text}`)
    ? MASK
    : text;
};

const masked = (value: unknown, path: string, parent?: unknown): unknown => {
  if (typeof value === 'string') return maskedText(value, path, parent);
  if (Array.isArray(value)) return value.map((each, index) => masked(each, `${path}/${index}`));
  if (!isRecord(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [
      key,
      FREE_FORM.test(path) ? maskedEntry(key, each) : masked(each, `${path}/${key}`, value),
    ]),
  );
};

/** The copy has the same fields. */
export const maskedTemplate = (template: unknown): unknown => masked(template, '');

/** With `--record`, kubectl repeats its command line there. */
export const maskedChangeCause = (cause: string): string =>
  / set env |\b(?:env|args|command)"/.test(cause) || hasCredential(cause) ? MASK : cause;
