// SPDX-License-Identifier: Apache-2.0
/**
 * The list of senders: who may send telemetry, how they prove who they are, and for which namespaces
 * they may speak. A mounted YAML or JSON file; secrets are in files of their own beside it, or given
 * as their SHA-256.
 */
import { hash } from 'node:crypto';
import { dirname, isAbsolute, join } from 'node:path';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { parseDocument } from 'yaml';
import type { Fields } from '../../../base/domain/runtime/json.ts';
import type { SpeaksFor } from '../../../base/domain/telemetry/sender.ts';
import { yamlFaultText } from '../../../base/domain/text/yaml-fault.ts';
import type { ReadFile } from './reloaded-files.ts';
import { NAMESPACE } from './service-account-claims.ts';

/** Somebody who proved to be on the list. */
export interface Sender {
  /** Name in the list, or `spiffe:namespace/account`, or `serviceAccount:namespace/account`. */
  readonly name: string;
  readonly speaksFor: SpeaksFor;
}

/** How a sender proves who it is. */
export interface SenderProofs {
  /** SHA-256 of each token that it may use. */
  readonly tokens: readonly Buffer[];
  readonly commonName?: string;
  readonly dnsName?: string;
  readonly uri?: string;
  /** `namespace/name` of a ServiceAccount, which shows its token. */
  readonly serviceAccount?: string;
}

/** How ServiceAccounts may send: those that are not on the list each for their own namespace. */
export interface AcceptedAccounts {
  /** Tokens must be made for it. */
  readonly audience: string;
  /** Where accounts need not be on the list; missing: everywhere. */
  readonly namespaces?: readonly string[];
}

/** The list as it was read. */
export interface SenderList {
  readonly senders: readonly { readonly sender: Sender; readonly proofs: SenderProofs }[];
  /** Clients with `spiffe://<this>/ns/<namespace>/sa/<account>` speak for their namespace; empty: none. */
  readonly trustDomain: string;
  /** Missing: ServiceAccount tokens are not understood. */
  readonly serviceAccounts?: AcceptedAccounts;
}

const MAX_SENDERS = 1_000;
/** Each sender may share its namespaces; more would be a file that grows without end when it is read. */
const MAX_ALIASES = 1_000;
const MAX_NAMESPACES = 256;
/** Two tokens are enough for a change without a gap; more are no harm. */
const MAX_TOKENS = 16;
/** A shorter one can be guessed. */
const MIN_TOKEN_CHARACTERS = 16;
const TOKEN = /^[A-Za-z0-9._~+/-]+=*$/;

/** What a text must be: in letters for programs, in words for people. */
interface Rule {
  readonly pattern: RegExp;
  readonly says: string;
}

const ANY: Rule = { pattern: /^.{1,2048}$/s, says: 'a string of at most 2048 characters' };
const NAME: Rule = {
  pattern: /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/,
  says: 'a name of letters, digits, dots and dashes, such as shop-collector',
};
const NAMESPACE_NAME: Rule = {
  pattern: NAMESPACE,
  says: 'the name of a namespace; for all of them write `namespaces: "*"`',
};
const SERVICE_ACCOUNT: Rule = {
  pattern: /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?\/[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?$/,
  says: 'a namespace and the name of a ServiceAccount, such as telemetry/collector',
};
const AUDIENCE: Rule = {
  pattern: /^[!-~]{1,255}$/,
  says: 'a string without spaces, such as homeostat',
};
const TRUST_DOMAIN: Rule = {
  pattern: /^[a-z0-9._-]{1,255}$/,
  says: 'a name such as cluster.local',
};
const SHA256: Rule = {
  pattern: /^[0-9a-f]{64}$/i,
  says: '64 hex digits: the first word that `sha256sum` prints',
};

/**
 * Reads an object with no fields but these. One with nothing behind its colon is not there, but for `namespaces`: a
 * list that was emptied must never mean all of them.
 */
const fieldsOf = (value: unknown, where: string, known: readonly string[]): Fields => {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new Error(`${where} must be an object with ${known.join(', ')}`);
  }
  const unknown = Object.keys(value).filter((key) => !known.includes(key));
  if (unknown.length > 0) {
    throw new Error(`${where} has ${unknown.join(', ')}; the known fields are ${known.join(', ')}`);
  }
  return Object.fromEntries(
    Object.entries(value).filter(([key, each]) => each !== null || key === 'namespaces'),
  );
};

const textOf = (value: unknown, where: string, { pattern, says } = ANY): string => {
  if (typeof value === 'number' || typeof value === 'boolean') {
    throw new Error(`${where} must be quoted: YAML reads it as a ${typeof value}`);
  }
  // The value is not repeated: whoever puts a token in the wrong place shall not find it in a log.
  const text = typeof value === 'string' ? value.trim() : '';
  if (!pattern.test(text)) throw new Error(`${where} must be ${says}`);
  return text;
};

const textsOf = (value: unknown, where: string, rule?: Rule): string[] => {
  const all = value === undefined ? [] : Array.isArray(value) ? value : [value];
  return all.map((each: unknown) => textOf(each, where, rule));
};

const namespacesOf = (value: unknown, where: string): readonly string[] | undefined => {
  if (value === '*') return undefined;
  if (!Array.isArray(value)) throw new Error(`${where} must be "*" or a list of namespaces`);
  if (value.length > MAX_NAMESPACES) throw new Error(`${where} has more than ${MAX_NAMESPACES}`);
  // In one order: senders with the same namespaces are one voice, however the list writes them.
  return [...new Set(textsOf(value, where, NAMESPACE_NAME))].sort();
};

/** Reads the tokens of one file, one a line. */
const tokensIn = async (path: string, read: ReadFile): Promise<Buffer[]> => {
  const lines = legacyHookDecode(await read(path)).split(/\r?\n/);
  const tokens = lines.map((line) => line.trim()).filter((line) => line !== '');
  if (tokens.length === 0) throw new Error(`${path} contains no token`);
  for (const token of tokens) {
    if (token.length < MIN_TOKEN_CHARACTERS || !TOKEN.test(token)) {
      throw new Error(
        `${path}: a token must have at least ${MIN_TOKEN_CHARACTERS} characters, all of them letters, digits or -._~+/; no quotes, no space, no \`Bearer\``,
      );
    }
  }
  return tokens.map((token) => hash('sha256', token, 'buffer'));
};

/** Reads the proofs that are names: of a certificate, of a ServiceAccount. */
const namesOf = (fields: Fields, where: string): Omit<SenderProofs, 'tokens'> => {
  const { certificate = {}, serviceAccount } = fields;
  const known = ['commonName', 'dnsName', 'uri'];
  const named = Object.entries(fieldsOf(certificate, `${where}.certificate`, known)).map(
    ([key, each]) => [key, textOf(each, `${where}.certificate.${key}`)],
  );
  if (named.length > 1) throw new Error(`${where}.certificate must have one field`);
  return {
    ...Object.fromEntries(named),
    ...(serviceAccount !== undefined && {
      serviceAccount: textOf(serviceAccount, `${where}.serviceAccount`, SERVICE_ACCOUNT),
    }),
  };
};

const readSender = async (
  value: unknown,
  where: string,
  { folder, read }: { readonly folder: string; readonly read: ReadFile },
): Promise<SenderList['senders'][number]> => {
  const proofs = ['tokenFile', 'tokenSha256', 'certificate', 'serviceAccount'];
  const known = ['name', 'namespaces', ...proofs];
  const fields = fieldsOf(value, where, known);
  const name = textOf(fields['name'], `${where}.name`, NAME);
  const speaksFor = namespacesOf(fields['namespaces'], `${where}.namespaces`);
  const tokens: Buffer[] = textsOf(fields['tokenSha256'], `${where}.tokenSha256`, SHA256).map(
    (digits) => Buffer.from(digits, 'hex'),
  );
  for (const file of textsOf(fields['tokenFile'], `${where}.tokenFile`)) {
    tokens.push(...(await tokensIn(isAbsolute(file) ? file : join(folder, file), read)));
  }
  if (tokens.length > MAX_TOKENS) throw new Error(`${where} has more than ${MAX_TOKENS} tokens`);
  const names = namesOf(fields, where);
  if (tokens.length === 0 && Object.keys(names).length === 0) {
    throw new Error(`${where} has no credentials: give it one of ${proofs.join(', ')}`);
  }
  return {
    sender: { name, speaksFor: speaksFor ?? '*' },
    proofs: { tokens, ...names },
  };
};

/** Reads whether ServiceAccounts may send. */
const serviceAccountsOf = (value: unknown): AcceptedAccounts | undefined => {
  if (value === undefined) return undefined;
  const fields = fieldsOf(value, 'serviceAccounts', ['audience', 'namespaces']);
  const { namespaces: named = '*' } = fields;
  const namespaces = namespacesOf(named, 'serviceAccounts.namespaces');
  return {
    audience: textOf(fields['audience'], 'serviceAccounts.audience', AUDIENCE),
    ...(namespaces !== undefined && { namespaces }),
  };
};

/** Refuses two senders with one name or one proof: which of them it is would be a guess. */
const refuseTwins = ({ senders }: SenderList): void => {
  const owners = new Map<string, string>();
  for (const { sender, proofs } of senders) {
    const { tokens, ...names } = proofs;
    const proven = Object.entries(names).map(([kind, value]) =>
      kind === 'serviceAccount' ? `${kind} ${value}` : `certificate ${kind} ${value}`,
    );
    const hashes = new Set(tokens.map((token) => `token ${token.toString('hex')}`));
    for (const proof of [`name ${sender.name}`, ...proven, ...hashes]) {
      const other = owners.get(proof);
      if (other !== undefined) {
        const what = proof.split(' ', 1)[0];
        throw new Error(`the senders ${other} and ${sender.name} have the same ${what}`);
      }
      owners.set(proof, sender.name);
    }
  }
};

/** Reads YAML, anchors and merged keys too. @throws where it is none */
const yamlIn = (text: string, path: string): unknown => {
  const document = parseDocument(text, { merge: true });
  const [error] = document.errors;
  if (error !== undefined) throw new Error(`${path} ${yamlFaultText(error)}`);
  try {
    return document.toJS({ maxAliasCount: MAX_ALIASES });
  } catch {
    throw new Error(
      `${path} has an alias without an anchor, or more than ${MAX_ALIASES} aliases; a string that begins with * must be quoted`,
    );
  }
};

/**
 * Reads the list and the files of tokens that it names. Paths that are not absolute are beside the
 * list.
 * @throws what is wrong, by its place in the list; never with a token
 */
export const readSenderList = async (path: string, read: ReadFile): Promise<SenderList> => {
  const text = legacyHookDecode(await read(path));
  const fields = fieldsOf(yamlIn(text, path), path, ['senders', 'serviceAccounts', 'spiffe']);
  const list = fields['senders'] ?? [];
  if (!Array.isArray(list)) throw new Error(`${path}: senders must be a list`);
  if (list.length > MAX_SENDERS) throw new Error(`${path} has more than ${MAX_SENDERS} senders`);
  const senders: SenderList['senders'][number][] = [];
  for (const [index, each] of list.entries()) {
    senders.push(await readSender(each, `senders[${index}]`, { folder: dirname(path), read }));
  }
  const spiffe = fields['spiffe'];
  const trustDomain =
    spiffe === undefined
      ? ''
      : textOf(
          fieldsOf(spiffe, 'spiffe', ['trustDomain'])['trustDomain'],
          'spiffe.trustDomain',
          TRUST_DOMAIN,
        );
  const serviceAccounts = serviceAccountsOf(fields['serviceAccounts']);
  const needsAudience = senders.find(({ proofs }) => proofs.serviceAccount !== undefined);
  if (serviceAccounts === undefined && needsAudience !== undefined) {
    const { name } = needsAudience.sender;
    throw new Error(
      `the sender ${name} has a serviceAccount, which needs serviceAccounts.audience`,
    );
  }
  const all: SenderList = {
    senders,
    trustDomain,
    ...(serviceAccounts !== undefined && { serviceAccounts }),
  };
  refuseTwins(all);
  return all;
};
