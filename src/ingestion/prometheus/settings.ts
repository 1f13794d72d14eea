// SPDX-License-Identifier: Apache-2.0
/** How the operator and the plugin read an address and labels from their flags. */
import { z } from 'zod';

/** A tenant may be able to create a namespace of any other name. */
export const TRUSTED_NAMESPACES: readonly string[] = ['kube-system'];

/** Names of namespaces, separated by commas. */
export const namespaceNames = z
  .string()
  .transform((text) => text.split(',').flatMap((name) => name.trim() || []))
  .refine(
    (all) => all.every((name) => /^[-a-z0-9]{1,63}$/.test(name)),
    'must be a comma-separated list of namespaces',
  );

const isApiUrl = (text: string): boolean => {
  const url = URL.parse(text);
  if (url === null || !['http:', 'https:'].includes(url.protocol)) return false;
  return `${url.username}${url.password}` === '' && !/[?#]/.test(text);
};

/** The base URL of an API, or empty. */
export const apiUrl = z
  .string()
  .trim()
  .refine(
    (text) => text === '' || isApiUrl(text),
    'must be a URL such as http://prometheus.monitoring:9090, without credentials or a query',
  );

/** The value of a header. */
export const headerValue = z
  .string()
  .regex(/^[\x21-\x7e]*$/, 'must be printable ASCII without spaces');

const LABEL = /^([a-zA-Z_]\w*)=(?:"(.*)"|(?![~"])(.*))$/;

/** `name=value`, separated by commas; also with PromQL's quotes and braces. */
export const labelValues = z.string().transform((text, context) => {
  const pairs =
    text === ''
      ? []
      : text
          .replace(/^\{(.*)\}$/, '$1')
          .split(',')
          .map((each) => LABEL.exec(each.trim()));
  if (pairs.includes(null))
    context.addIssue({ code: 'custom', message: 'must be labels such as cluster=prod,region=eu' });
  return Object.fromEntries(pairs.map((pair) => [pair?.[1] ?? '', pair?.[2] ?? pair?.[3] ?? '']));
});
