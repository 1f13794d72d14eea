// SPDX-License-Identifier: Apache-2.0
/**
 * The words that are not masked after the name of a credential. Only vocabulary distinguishes "password expired" from
 * "password swordfish". A word that is missing here only costs one word of a message. Do not add a word that people
 * choose as a password, such as "admin", "default" or "secret".
 */

const WORDS = new Set(
  `a about after again against all already also an and any are as at be because been before being between both but by can
  cannot could did do does during each either else every for from had has have here if in instead into is it its may might
  must neither never no none nor not now of off on once one only or out over per please set should since so still such than
  that the their then there these they this to too under unless until up via was were what when where which while who whose
  will with within without would yes yet you your
  aren't can't couldn't didn't doesn't don't hasn't isn't wasn't won't
  true false null nil undefined empty blank eof ok string text varchar int bool boolean like
  absent available bad broken complete correctly corrupt done found given illegal incomplete incorrect insufficient internal
  invalid long mandatory missing optional present sent short stale successful successfully temporarily unable unavailable
  forbidden unknown unreachable unset used using valid weak wrong
  appear begin change check contain create decode decrypt dial differ end exceed exist expire fail fetch get lack last
  give load log look raise lookup match mismatch need open parse post read refresh renew require reset retry rotate see seem send specify
  stat sync take try update use validate verify want write
  denied expired failed rejected required unauthorized
  converting exiting expecting getting hashing loading parsing processing reading retrying signing skipping waiting
  account age algorithm argument attempt attribute audience auth backend bucket cache callback certificate claim client
  column complexity config context controller count data database email encoder encoding endpoint entry env environment
  error exchange expiry failure field file flag flow form format grant handler hash header helper history host id input
  issuer key length lifetime limit link login manager message method middleware mode name network page pair parameter
  path plugin policy prompt property provider rate recovery request response review rule scope server service setting
  signature size source status storage store strength success support table timeout token type url user username value
  variable version volume warning
  http https grpc rpc tls x509 json jwt oauth oauth2 oidc sql pq ldap bcrypt md5`.split(/\s+/),
);

/** Words that are ordinary by their form: `revoked`, `validation`, `TypeError`, `ENOENT`, `invalid_grant`. */
const BY_FORM =
  /^(?:[A-Za-z][a-z]{3,}(?:ed|[ts]ions?)|[A-Z]{4,}(?:ED|TION)|[A-Z]\w+(?:Error|Exception)|E(?:NOENT|ACCES|CONNRESET|NOTFOUND|TIMEDOUT)|(?:invalid|access|insufficient|unauthorized)_[a-z]+)$/;

/** Returns whether the word, or its singular, is in `WORDS`. */
export const isListed = (word: string): boolean => {
  const lower = word.toLowerCase();
  return WORDS.has(lower) || WORDS.has(lower.replace(/(?<=ch|sh)es$|s$/, ''));
};

export const isOrdinary = (word: string): boolean => isListed(word) || BY_FORM.test(word);
