// SPDX-License-Identifier: Apache-2.0
/** What the pages for people and scripts have in common: their form, and how many rows they give. */

/** One answer over HTTP. */
export interface Page {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
}

const DEFAULT_LIMIT = 500;
const MAX_LIMIT = 5_000;

/** A page of JSON. */
export const json = (status: number, value: unknown): Page => ({
  status,
  contentType: 'application/json',
  body: `${JSON.stringify(value)}\n`,
});

/** A page of plain text. */
export const text = (status: number, body: string): Page => ({
  status,
  contentType: 'text/plain; charset=utf-8',
  body,
});

/** Reads `limit`; a text: what is wrong with it. */
export const limitOf = (params: URLSearchParams): number | string => {
  const limit = Number(params.get('limit') ?? DEFAULT_LIMIT);
  return Number.isInteger(limit) && limit >= 1 && limit <= MAX_LIMIT
    ? limit
    : `\`limit\` must be a whole number from 1 to ${MAX_LIMIT}\n`;
};
