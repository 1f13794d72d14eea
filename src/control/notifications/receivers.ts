// SPDX-License-Identifier: Apache-2.0
/**
 * Parses the receivers file. It is a mounted YAML or JSON file because the URLs are secrets. For the same reason an
 * error names the path of a field, never its value.
 */
import { LineCounter, parseDocument } from 'yaml';
import { z } from 'zod';
import { durationFrom, nameSchema } from '../../api/scalars.ts';
import { firstYamlFault } from '../../api/yaml-document.ts';
import { durationMs } from '../../base/domain/duration.ts';
import { yamlFaultText } from '../../base/domain/yaml-fault.ts';
import { type FormatName, formats } from './formats/index.ts';
import type { ReceiverAddress } from './notification.ts';

const URL_TEXT =
  'must be a URL that begins with https:// or http://, without a user name and password';

const isAddress = (text: string): boolean => {
  if (!URL.canParse(text)) return false;
  const { protocol, username, password } = new URL(text);
  return /^https?:$/.test(protocol) && username === '' && password === '';
};

const addressSchema = z.strictObject({
  url: z.string({ error: URL_TEXT }).max(2048).refine(isAddress, URL_TEXT),
  authorization: z
    .string()
    .regex(/^[\x20-\x7e]{1,4096}$/)
    .optional(),
  channel: z.string().max(256).optional(),
});

const names = Object.keys(formats) as FormatName[];
const ONE_FORMAT = `must have exactly one of ${names.join(', ')}`;

const receiverSchema = z
  .strictObject({
    name: nameSchema,
    namespaces: z.array(nameSchema).min(1).max(256).optional(),
    races: z.boolean().optional(),
    ...(Object.fromEntries(names.map((name) => [name, addressSchema.optional()])) as Record<
      FormatName,
      z.ZodOptional<typeof addressSchema>
    >),
  })
  .refine((receiver) => names.filter((name) => receiver[name]).length === 1, ONE_FORMAT);

const fileSchema = z.strictObject({
  cluster: z.string().max(63).default(''),
  quiet: durationFrom('0s', '24h').default('10m'),
  receivers: z
    .array(receiverSchema)
    .max(16)
    .refine(
      (all) => new Set(all.map(({ name }) => name)).size === all.length,
      'must not contain two receivers with the same name',
    ),
});

/** The fields allowed in the file, in a receiver and in an address, by the depth of their path. */
const FIELDS: Readonly<Record<number, readonly string[]>> = {
  0: Object.keys(fileSchema.shape),
  2: Object.keys(receiverSchema.shape),
  3: Object.keys(addressSchema.shape),
};

/** Our messages begin with "must". Most of zod's quote the input, which may be a secret, even as a field name. */
const whyWrong = ({ code, message, path, ...issue }: z.core.$ZodIssue): string => {
  if (code === 'custom' || message.startsWith('must ')) return message;
  if (code === 'unrecognized_keys') {
    return `has an unknown field: expected one of ${FIELDS[path.length]?.join(', ')}`;
  }
  return 'expected' in issue ? `is required, and must be of type ${issue.expected}` : 'is invalid';
};

/** A destination for notifications. */
export interface Receiver {
  readonly name: string;
  readonly format: FormatName;
  readonly address: ReceiverAddress;
  /** The namespaces whose problems it receives. Defaults to all. */
  readonly namespaces?: readonly string[] | undefined;
  /** Whether it receives races. By default it does not: nothing that the on-call can do ends one. */
  readonly races?: boolean | undefined;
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
 * @throws an error that names the invalid field
 */
export const parseReceivers = (text: string): Receivers => {
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter });
  const fault = firstYamlFault(document, lineCounter);
  if (fault !== undefined) throw new Error(yamlFaultText(fault));
  const parsed = fileSchema.safeParse(document.toJS({ maxAliasCount: 16 }));
  if (!parsed.success) {
    const [issue] = parsed.error.issues as [z.core.$ZodIssue];
    throw new Error(`${issue.path.join('.') || 'the file'} ${whyWrong(issue)}`);
  }
  const { cluster, quiet, receivers } = parsed.data;
  return {
    cluster,
    quietMs: durationMs(quiet),
    receivers: receivers.map((receiver, index) => {
      const format = names.find((name) => receiver[name]) as FormatName;
      const { name, namespaces, races } = receiver;
      const address = receiver[format] as ReceiverAddress;
      const lack = formats[format].validate?.(address) ?? null;
      if (lack !== null) throw new Error(`receivers.${index}.${format} ${lack}`);
      return { name, format, namespaces, races, address };
    }),
  };
};
