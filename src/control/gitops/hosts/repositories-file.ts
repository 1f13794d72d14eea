// SPDX-License-Identifier: Apache-2.0
/** Parses the administrator's list of repositories. It contains tokens, so an error names a field, never a value. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { z } from 'zod';
import { nameSchema } from '../../../api/scalars.ts';
import { parseConfigFile } from '../../../api/yaml-document.ts';
import { isBranchTemplate, isMessageTemplate } from '../pull-request-names.ts';
import { projectOf } from '../repository-url.ts';

const isWebUrl = (text: string): boolean => {
  const url = URL.parse(text);
  return (
    url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}${url.pathname}`
  );
};

const webUrl = z.string().max(512).refine(isWebUrl);

const rsaKeyOf = (pem: string): KeyObject | null => {
  try {
    const key = createPrivateKey(pem);
    return key.asymmetricKeyType === 'rsa' ? key : null;
  } catch {
    return null;
  }
};

const appSchema = z.strictObject({
  id: z
    .int()
    .positive()
    .transform(String)
    .or(z.string().regex(/^[\w.]{1,64}$/)),
  privateKey: z.string().transform(rsaKeyOf).pipe(z.custom<KeyObject>(Boolean)),
});

const entrySchema = z
  .strictObject({
    url: webUrl.refine((text) => projectOf(text).includes('/')),
    provider: z.enum(['GitHub', 'GitLab', 'Gitea']),
    api: webUrl.optional(),
    token: z
      .string()
      .trim()
      .regex(/^[\x21-\x7e]{8,4096}$/)
      .optional(),
    app: appSchema.optional(),
    namespaces: z.array(nameSchema.or(z.literal('*'))).min(1),
    branchName: z.string().refine(isBranchTemplate).optional(),
    commitMessage: z.string().refine(isMessageTemplate).optional(),
  })
  .refine(
    ({ app, provider, token }) =>
      app === undefined || (provider === 'GitHub' && token === undefined),
    { path: ['app'] },
  );

/** One repository of the file. */
export type RepositoryEntry = z.output<typeof entrySchema>;

const EXPECTED: Readonly<Record<string, string>> = {
  url: 'a URL such as https://git.example.com/shop/deploy, without credentials',
  provider: 'GitHub, GitLab or Gitea',
  api: 'an HTTP or HTTPS URL without credentials',
  token: 'a token of at least 8 characters, without spaces',
  app: 'the `id` and the RSA `privateKey` of a GitHub App, in an entry for GitHub without `token`',
  namespaces: 'a list of namespaces, or ["*"] for all',
  branchName: 'a valid name for a branch with {hash}, and optionally {namespace} and {name}',
  commitMessage:
    'a text of at most 2000 characters with a first line, and no placeholders but {kind}, {namespace}, {name}, {revision}, {incident} and {reverts}',
};

/**
 * Parses the text of the file.
 * @throws an error that names the invalid field
 */
export const parseRepositories = (text: string): readonly RepositoryEntry[] => {
  const { document, pasted } = parseConfigFile(text);
  const parsed = z
    .strictObject({ repositories: z.array(entrySchema).max(256) })
    .safeParse(document.toJS({ maxAliasCount: 256 }));
  if (parsed.success) return parsed.data.repositories;
  if (pasted !== undefined) throw new Error(pasted);
  const [, index, field] = parsed.error.issues[0]?.path.map(String) ?? [];
  if (index === undefined)
    throw new Error('the file must have only `repositories`, a list of at most 256');
  throw new Error(
    field === undefined
      ? `repositories.${index} must have only ${Object.keys(EXPECTED).join(', ')}`
      : `repositories.${index}.${field} must be ${EXPECTED[field]}`,
  );
};
