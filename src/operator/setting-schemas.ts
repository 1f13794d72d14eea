// SPDX-License-Identifier: Apache-2.0
/** Parses the text of a flag or an environment variable. */
import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { MAX_SHARDS } from '../base/domain/cluster/shards.ts';
import { durationMs } from '../base/domain/text/duration.ts';
import { isOriginPattern } from '../ingestion/otlp/trust/origin-pattern.ts';

export const duration = z.string().transform((text, context) => {
  try {
    return durationMs(text);
  } catch (error) {
    context.addIssue({ code: 'custom', message: (error as Error).message });
    return z.NEVER;
  }
});

const BYTE_UNITS: Readonly<Record<string, number>> = {
  '': 1,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
};

export const bytes = z.string().transform((text, context) => {
  const match = /^([0-9]{1,9})(Ki|Mi|Gi|)$/.exec(text);
  if (match === null) {
    context.addIssue({ code: 'custom', message: 'must be a size such as 64Mi' });
    return z.NEVER;
  }
  return Number(match[1]) * (BYTE_UNITS[match[2] as string] as number);
});

export const address = z.string().transform((text, context) => {
  const match = /^(\[[0-9a-fA-F:.]+\]|[^:[\]]*):([0-9]{1,5})$/.exec(text);
  const port = Number(match?.[2]);
  if (match === null || port > 65_535) {
    context.addIssue({ code: 'custom', message: 'must be host:port, for example 0.0.0.0:4317' });
    return z.NEVER;
  }
  const host = (match[1] as string).replace(/^\[|\]$/g, '');
  return { host: host === '' ? '::' : host, port };
});

export const optionalAddress = z
  .string()
  .transform((text) => (text === '' ? null : text))
  .pipe(address.nullable());

export const list = z.string().transform((text) =>
  text
    .split(',')
    .map((each) => each.trim())
    .filter((each) => each !== ''),
);

const MAX_CONNECTIONS = 20_000;

export const connections = z.string().transform((text, context) => {
  const count = /^[0-9]{1,5}$/.test(text) ? Number(text) : 0;
  if (count >= 1 && count <= MAX_CONNECTIONS) return count;
  context.addIssue({ code: 'custom', message: `must be a number from 1 to ${MAX_CONNECTIONS}` });
  return z.NEVER;
});

export const file = z
  .string()
  .refine(
    (text) => text === '' || isAbsolute(text),
    'must be empty or an absolute path such as /etc/homeostat/tls/tls.crt',
  );

export const origins = list.refine(
  (all) => all.every(isOriginPattern),
  'must be origins such as https://shop.example.com or https://*.example.com, without a path; `*` alone is not allowed',
);

export const headerNames = list.refine(
  (all) => all.every((name) => /^[A-Za-z0-9!#$%&'+.^_`|~-]+$/.test(name)),
  'must be a comma-separated list of header names',
);

export const namespaces = list.refine(
  (all) => all.every((name) => /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(name)),
  'must be a comma-separated list of namespaces',
);

export const applications = list.refine(
  (all) => all.every((name) => /^[a-z0-9][-a-z0-9]*\/[a-z0-9*][-a-z0-9.*]*$/.test(name)),
  'must be a comma-separated list of NAMESPACE/NAME',
);

export const customResources = list.refine(
  (all) =>
    all.length <= 100 &&
    all.every((name) => /^[a-z][-a-z0-9]*(\.[a-z0-9][-a-z0-9]*){2,}$/.test(name)),
  'must be at most 100 names of CRDs, such as certificates.cert-manager.io, separated by commas',
);

export const shardNames = list.refine(
  (all) =>
    all.length <= MAX_SHARDS &&
    new Set(all).size === all.length &&
    all.every((name) => /^[a-z0-9]([-a-z0-9]{0,18}[a-z0-9])?$/.test(name)),
  `must be at most ${MAX_SHARDS} different names of up to 20 lower-case letters, digits and dashes, separated by commas`,
);

export const optionalUrl = z
  .string()
  .refine(
    (text) => text === '' || URL.canParse(text),
    'must be empty or a URL such as http://collector:4317',
  );

/** Links begin with it, so it has no slash at its end. */
export const baseUrl = z
  .string()
  .refine(
    (text) =>
      text === '' ||
      (/^https?:\/\/[\w.:[\]-]+(?:\/[\w.~%-]*)*$/.test(text) &&
        URL.canParse(text) &&
        text.length <= 256),
    'must be empty or a URL such as https://homeostat.example.com, of at most 256 characters and without a user, a query or a fragment',
  )
  .transform((text) => text.replace(/\/+$/, ''));
