// SPDX-License-Identifier: Apache-2.0
/** As whom the console calls the API server for a user. */
import { LoginFailure } from './login-failure.ts';

/** `subject` is the provider's name for the user, by which limits are counted. */
export type Identity = { readonly subject: string } & (
  | { readonly idToken: string }
  | { readonly user: string; readonly groups: readonly string[] }
);

/** How the claims of an ID token become a Kubernetes user, as with the API server's own `--oidc-*` flags. */
export interface Impersonation {
  readonly usernameClaim: string;
  readonly usernamePrefix: string;
  readonly groupsClaim: string;
  readonly groupsPrefix: string;
  /** Only these are sent: one group that RBAC does not list would make the API server refuse the whole request. */
  readonly groups: readonly string[];
}

/** An ID token that was verified. */
export interface IdToken {
  readonly text: string;
  readonly claims: { readonly sub: string; readonly exp: number; readonly [name: string]: unknown };
}

/**
 * Whether a name can be impersonated. HTTP drops the spaces around a header's value, which would turn one name into another,
 * and with an empty one the console would act as itself.
 */
export const isPersonsName = (name: string): boolean =>
  name !== '' &&
  name === name.trim() &&
  name.isWellFormed() &&
  !/\p{Cc}/u.test(name) &&
  !name.startsWith('system:');

/** Returns whether impersonation needs a claim that a token lacks. Okta, for one, has some only in UserInfo. */
export const lacksClaims = ({ claims }: IdToken, impersonation: Impersonation): boolean => {
  const { usernameClaim, groupsClaim, groups } = impersonation;
  return [
    usernameClaim,
    ...(usernameClaim === 'email' ? ['email_verified'] : []),
    ...(groups.length > 0 ? [groupsClaim] : []),
  ].some((name) => claims[name] === undefined);
};

/** Adds the claims of UserInfo that a token lacks. A verification counts only for the address that came with it. */
export const withUserInfo = (
  { text, claims }: IdToken,
  info: Readonly<Record<string, unknown>>,
): IdToken => {
  const email = claims['email'] ?? info['email'];
  const source = [claims, info].find((each) => each['email'] === email && 'email_verified' in each);
  return { text, claims: { ...info, ...claims, email_verified: source?.['email_verified'] } };
};

/** Entra ID replaces more than 200 groups with a reference to its own API. */
export const hasGroupOverage = ({ claims }: IdToken): boolean =>
  claims['groups'] === undefined && Object.hasOwn(Object(claims['_claim_names']), 'groups');

export const GROUP_OVERAGE =
  'The account is in too many groups, so its token has none: the identity provider should send only the groups assigned to the application.';

/** Names an account as its owner knows it. For messages only: users may edit these claims. */
export const accountOf = ({ claims }: IdToken): string =>
  [claims['email'], claims['preferred_username'], claims['name']].find(
    (each): each is string => typeof each === 'string' && each !== '',
  ) ?? claims.sub;

/** Adds the account to its refusal, and what its token shows of the cause: the API server says only "Unauthorized". */
export const withAccount = (error: unknown, token: IdToken): unknown => {
  if (!(error instanceof LoginFailure && error.blamesAccount)) return error;
  const { reason, message, detail } = error;
  const isUnverified = reason === 'NotAccepted' && token.claims['email_verified'] === false;
  const facts = [
    `The account is ${accountOf(token)}.`,
    isUnverified &&
      'Its address is not verified (email_verified is false), which Kubernetes refuses in a user name.',
    hasGroupOverage(token) && GROUP_OVERAGE,
  ]
    .filter(Boolean)
    .join(' ');
  return new LoginFailure(reason, `${facts} ${message}`, detail && `${facts} ${detail}`);
};

const unusable = (why: string): LoginFailure =>
  new LoginFailure('UnusableAccount', `${why} Ask the administrator of the console.`);

/** @param impersonation `null`: the API server verifies the token itself @throws LoginFailure */
export const identityOf = (
  { text, claims }: IdToken,
  impersonation: Impersonation | null,
): Identity => {
  const subject = claims.sub;
  if (impersonation === null) return { subject, idToken: text };
  const { usernameClaim, usernamePrefix, groupsClaim, groupsPrefix } = impersonation;
  const name = claims[usernameClaim];
  if (typeof name !== 'string' || name === '')
    throw unusable(`The identity provider did not send the claim ${usernameClaim}.`);
  // Stricter than the API server, which takes a missing claim for true: at some providers anyone can enter any address.
  if (usernameClaim === 'email' && claims['email_verified'] !== true)
    throw unusable(
      claims['email_verified'] === false
        ? 'The identity provider has not verified its address.'
        : 'The identity provider does not say whether its address is verified: the claim email_verified is missing, or is not a boolean.',
    );
  const user = usernamePrefix + name;
  if (!isPersonsName(user))
    throw unusable(`The name ${JSON.stringify(user)} is reserved or cannot be sent to Kubernetes.`);
  const claimed = new Set(
    [claims[groupsClaim]]
      .flat()
      .flatMap((each) => (typeof each === 'string' ? [groupsPrefix + each] : [])),
  );
  return { subject, user, groups: impersonation.groups.filter((each) => claimed.has(each)) };
};
