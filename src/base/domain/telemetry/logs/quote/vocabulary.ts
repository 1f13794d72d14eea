// SPDX-License-Identifier: Apache-2.0
/**
 * The words that a quote of a log line keeps even where they could be a person's name: with a capital letter, or in
 * quotes. A word that is missing here only costs one word of a message. Do not add a word that is also a common name,
 * such as "mark" or "page".
 */
import { isListed } from '../../../text/redaction/ordinary-words.ts';

const WORDS = new Set(
  `abort accept access acquire active add address admin alter api app application array assert authenticate bind block body
  boot broker buffer build call cancel card cart caught cause channel checkout checksum class clause close cluster code command commit
  configure conflict connect console constraint consumer container content core critical current customer date deadline
  deadlock debug default delete deploy detail device directory disk domain down driver drop duplicate emerg engine entity
  event exec execute exit export failing fatal fault flush foreign full gateway go group head health healthz heap hint import index
  info init insert integer integrity inventory invoice io item job kernel kill level line list listen live liveness local lock
  lost main many master max maximum memory metric migrate min model module near new node note notice number object offset
  operator order out package panic parser patch payment peer permission ping pipe pod pool port primary process product
  program protocol proxy public put query queue range readiness ready readyz record reference remote replica resolve resource
  result return role root route row run runtime save schema search secret select sequence setup shop shutdown signal socket
  space stack start startup state statement stop stream syntax system task temporary thread time timed trace traceback
  transport try unavailable uncaught unexpected unhandled unique unsupported upstream view wait warn web worker
  apache aws azure cassandra celery django docker dotnet elasticsearch etcd express flask flyway gunicorn hibernate hikari
  java kafka kubernetes laravel linux liquibase mongo mongoose mysql nest nginx npgsql npm oracle patroni php postgres
  prisma puma pydantic python rails redis sentinel sequelize sidekiq spring sqlalchemy sqlite ssl tcp tomcat udp unix uvicorn
  errno err sqlstate dns oom os stderr stdout com org net`.split(/\s+/),
);

/** Endings that are common in English words, and rare in the names of people. */
const WORD_ENDING =
  /^\p{L}{3,}(?:[^r]ed|[ts]ions?|ments?|ities|ity|[ai]ble|[aeiou][^aeiou]ing|[^aeiou]ly|ness|ures?|ive|errors?|exceptions?|warning)$|n't$/iu;
/** Technical terms that have digits, such as `int64`, `utf8` or `sha256`. */
const TERM_WITH_DIGITS =
  /^(?:(?:u?int|float|utf-?|sha-?|base|ipv|tcp|udp|https?|tlsv?|ssl|oauth|psycopg|mysql|sqlite|python|php|urllib|boto|log|slf|ext|amd|arm|latin|[vsh])\d{1,3}(?:j|mb4)?|x509|k8s|ec2|i18n)$/i;

export const isListedWord = (word: string): boolean => {
  const lower = word.toLowerCase();
  const isInList = isListed(lower) || WORDS.has(lower) || WORDS.has(lower.replace(/s$/, ''));
  return isInList || TERM_WITH_DIGITS.test(word);
};

/** Returns whether a word is in a list, or has the ending of an ordinary English word. */
export const isKnownWord = (word: string): boolean => isListedWord(word) || WORD_ENDING.test(word);
