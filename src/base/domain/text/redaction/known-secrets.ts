// SPDX-License-Identifier: Apache-2.0
/** Masks the secrets of Homeostat's own request. Gateways and proxies quote them in errors, often encoded or cut off. */
import { MASK } from './rule.ts';

/** A fragment of a secret is masked if it has this many characters. Shorter fragments occur in ordinary words. */
const MIN_PART = 8;
/** A secret with fewer characters than this, such as the tenant `1`, is masked only as a whole word. */
const MIN_INSIDE_WORD = 4;
/** Bounds the search for secrets: the rest of a text is dropped. No message quotes that much. */
const MAX_CHARACTERS = 4_096;

/** Lowers only ASCII letters, so that no position shifts, as it could with `toLowerCase`. Escapes come in either case. */
const lowerAscii = (text: string): string => text.replace(/[A-Z]+/g, (each) => each.toLowerCase());

/** The base64 digits that depend on the secret alone, at each of its three possible offsets in a longer text. */
const base64Forms = (secret: string): readonly string[] => {
  const bytes = Buffer.from(secret);
  return [0, 1, 2].flatMap((offset) => {
    const digits = Buffer.concat([Buffer.alloc(offset), bytes])
      .toString('base64')
      .slice(Math.ceil((offset * 4) / 3), Math.floor(((offset + bytes.length) * 4) / 3));
    return [digits, digits.replaceAll('+', '-').replaceAll('/', '_')];
  });
};

const HTML: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };

const escapedForms = (text: string): readonly string[] => {
  const json = JSON.stringify(text).slice(1, -1);
  return [
    text,
    encodeURIComponent(text.toWellFormed()),
    new URLSearchParams({ '': text }).toString().slice(1),
    json,
    // As PHP and Go write JSON.
    json.replaceAll('/', '\\/'),
    json.replace(/[&<>]/g, (each) => `\\u00${each.charCodeAt(0).toString(16)}`),
    text.replace(/[&<>"']/g, (each) => HTML[each] ?? `&#${each.charCodeAt(0)};`),
  ];
};

/** Returns every encoding in which a server may repeat a secret. */
const formsOf = (secret: string): readonly string[] => {
  const encoded = base64Forms(secret).filter(({ length }) => length >= MIN_INSIDE_WORD);
  return [...new Set([...new Set([secret, ...encoded])].flatMap(escapedForms))].map(lowerAscii);
};

/** Marks each position of the text that belongs to a part of one of the forms. */
const positionsOf = (text: string, forms: readonly string[]): Uint8Array => {
  const hidden = new Uint8Array(text.length);
  for (const [length, group] of Map.groupBy(forms, (form) => Math.min(MIN_PART, form.length))) {
    const joinedForms = group.join('\0');
    const isInsideWord = (at: number) => /\w/.test(text.charAt(at - 1) + text.charAt(at + length));
    for (let at = 0; at + length <= text.length; at += 1) {
      if (!joinedForms.includes(text.slice(at, at + length))) continue;
      if (length >= MIN_INSIDE_WORD || !isInsideWord(at)) hidden.fill(1, at, at + length);
    }
  }
  return hidden;
};

/** Replaces these secrets, whole or in part and in any common encoding. */
export const withoutKnown = (whole: string, secrets: readonly string[]): string => {
  const text = whole.slice(0, MAX_CHARACTERS);
  const hidden = positionsOf(lowerAscii(text), secrets.filter(Boolean).flatMap(formsOf));
  let result = '';
  for (let at = 0; at < text.length; at += 1) {
    if (hidden[at] === 0) result += text.charAt(at);
    else if (hidden[at - 1] !== 1) result += MASK;
  }
  return result;
};
