// SPDX-License-Identifier: Apache-2.0
/**
 * Parses the receivers file. It is a mounted YAML or JSON file because the URLs are secrets. For the same reason an
 * error names the path of a field, never its value.
 */

import { z } from 'zod';
import { ALERTS, SEVERITIES } from '../../api/incident.ts';
import { durationFrom, nameSchema } from '../../api/scalars.ts';
import { parseConfigFile } from '../../api/yaml-document.ts';
import { IMPACT_LEVELS } from '../../base/domain/diagnosis/impact-level.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { ESCALATIONS } from './escalations.ts';
import { type FormatName, formats } from './formats/index.ts';
import { PAGERDUTY_URLS } from './formats/pagerduty.ts';
import type { ReceiverAddress } from './notification.ts';
import type { Routing } from './routing.ts';

const URL_TEXT =
  'must be a URL that begins with https:// or http://, without a user name and password';

const isAddress = (text: string): boolean => {
  if (!URL.canParse(text)) return false;
  const { protocol, username, password } = new URL(text);
  return /^https?:$/.test(protocol) && username === '' && password === '';
};

const addressSchema = z.strictObject({
  url: z
    .string({ error: URL_TEXT })
    .max(2048, 'must have at most 2048 characters')
    .refine(isAddress, URL_TEXT),
  authorization: z
    .string()
    .trim()
    .regex(
      /^[\x20-\x7e]{1,4096}$/,
      'must be one line of 1 to 4096 ASCII characters: look for a line break or a no-break space',
    )
    .optional(),
  channel: z.string().max(256).optional(),
});

const oneOf = <const Values extends readonly [string, ...string[]]>(values: Values) =>
  z.enum(values, { error: `must be one of ${values.join(', ')}` });

const listOf = <Item extends z.ZodType>(item: Item) =>
  z.array(item).min(1, 'must not be empty: leave it out to get all').max(256).optional();

const KEY_TEXT = 'must be the integration key of 32 letters and digits';

const pagerDutySchema = z.strictObject({
  routingKey: z
    .string({ error: KEY_TEXT })
    .trim()
    .regex(/^[A-Za-z0-9]{32}$/, KEY_TEXT),
  region: oneOf(['us', 'eu']).optional(),
  url: addressSchema.shape.url.optional(),
});

const ADDRESSES = {
  webhook: addressSchema,
  slack: addressSchema,
  alertmanager: addressSchema.extend({
    errorAsCritical: z.boolean({ error: 'must be true or false' }).optional(),
  }),
  teams: addressSchema.omit({ channel: true }),
  pagerduty: pagerDutySchema,
} as const satisfies Record<FormatName, z.ZodObject>;

const names = Object.keys(formats) as FormatName[];
const ONE_FORMAT = `must have exactly one of ${names.join(', ')}`;

const receiverSchema = z
  .strictObject({
    name: nameSchema,
    namespaces: listOf(nameSchema),
    kinds: listOf(z.string()),
    types: listOf(oneOf(ALERTS)),
    escalations: listOf(oneOf(ESCALATIONS)),
    minSeverity: oneOf(SEVERITIES).optional(),
    minImpact: oneOf(IMPACT_LEVELS).optional(),
    severityFrom: oneOf(['type', 'impact']).optional().describe('No effect.'),
    onePage: z.boolean({ error: 'must be true or false' }).optional().describe('No effect.'),
    quoteLogs: z.boolean({ error: 'must be true or false' }).optional(),
    races: z.boolean().optional(),
    runbookHosts: z
      .array(
        z
          .string()
          .regex(/^[a-z0-9.-]+(:\d+)?$/, 'must be a host in lower case, such as wiki.example.com'),
      )
      .max(256)
      .optional(),
    ...z.object(ADDRESSES).partial().shape,
    pagerduty: pagerDutySchema
      .refine(({ region, url }) => !(region && url), 'must have `region` or `url`, not both')
      .transform(({ routingKey, region = 'us', url = PAGERDUTY_URLS[region] }) => ({
        routingKey,
        url,
      }))
      .optional(),
  })
  .refine((receiver) => names.filter((name) => receiver[name]).length === 1, ONE_FORMAT);

const fileSchema = z.strictObject({
  cluster: z.string().max(63, 'must have at most 63 characters: choose a short name').default(''),
  quiet: durationFrom('0s', '24h').default('10m'),
  receivers: z
    .array(receiverSchema)
    .max(16)
    .refine(
      (all) => new Set(all.map(({ name }) => name)).size === all.length,
      'must not contain two receivers with the same name',
    ),
});

/** Returns the fields allowed in the file, in a receiver or in an address. */
const fieldsAt = ([receivers, , format]: readonly PropertyKey[]): readonly string[] => {
  if (format !== undefined) return Object.keys(ADDRESSES[format as FormatName].shape);
  return Object.keys((receivers === undefined ? fileSchema : receiverSchema).shape);
};

/** Our messages begin with "must". Most of zod's quote the input, which may be a secret, even as a field name. */
const whyWrong = ({ code, message, path, ...issue }: z.core.$ZodIssue): string => {
  if (code === 'custom' || message.startsWith('must ')) return message;
  if (code === 'unrecognized_keys') {
    return `has an unknown field: expected one of ${fieldsAt(path).join(', ')}`;
  }
  if ('maximum' in issue) {
    return `must have at most ${issue.maximum} ${issue.origin === 'array' ? 'entries' : 'characters'}`;
  }
  return 'expected' in issue ? `is required, and must be of type ${issue.expected}` : 'is invalid';
};

/** A destination for notifications. */
export interface Receiver extends Routing {
  readonly name: string;
  readonly format: FormatName;
  readonly address: ReceiverAddress;
  readonly quoteLogs?: boolean | undefined;
  /** An alert's `runbook_url` is a link only to these hosts, because the sender of the alert chooses it. */
  readonly runbookHosts?: readonly string[] | undefined;
}

/** The parsed receivers file. */
export interface Receivers {
  readonly cluster: string;
  /** How long all Incidents of a problem must stay closed before it counts as resolved. */
  readonly quietMs: number;
  readonly receivers: readonly Receiver[];
}

/** The configuration without receivers. */
export const NO_RECEIVERS: Receivers = { cluster: '', quietMs: 0, receivers: [] };

/**
 * Parses the text of the receivers file.
 * @param knownKinds the kinds of problem, since a misspelt one would page nobody; by default any
 * @throws an error that names the invalid field
 */
export const parseReceivers = (text: string, knownKinds?: readonly string[]): Receivers => {
  const { document, pasted } = parseConfigFile(text);
  if (document.contents === null)
    throw new Error('the file is empty: list the receivers, or write `receivers: []` for none');
  const parsed = fileSchema.safeParse(document.toJS({ maxAliasCount: 16 }));
  if (!parsed.success) {
    const [issue] = parsed.error.issues as [z.core.$ZodIssue];
    throw new Error(pasted ?? `${issue.path.join('.') || 'the file'} ${whyWrong(issue)}`);
  }
  const { cluster, quiet, receivers } = parsed.data;
  return {
    cluster,
    quietMs: durationMs(quiet),
    receivers: receivers.map((receiver, index) => {
      const format = names.find((name) => receiver[name]) as FormatName;
      const { name, namespaces, kinds, types, escalations, minSeverity, minImpact } = receiver;
      const { races, quoteLogs, runbookHosts } = receiver;
      if (knownKinds && kinds?.some((kind) => !knownKinds.includes(kind)))
        throw new Error(`receivers.${index}.kinds must be some of ${knownKinds.join(', ')}`);
      const address = receiver[format] as ReceiverAddress;
      const lack = formats[format].validate?.(address) ?? null;
      if (lack !== null) throw new Error(`receivers.${index}.${format} ${lack}`);
      const routing = { namespaces, kinds, types, escalations, minSeverity, minImpact, races };
      return { name, format, address, quoteLogs, runbookHosts, ...routing };
    }),
  };
};
