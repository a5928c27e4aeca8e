/**
 * Finds the topics that match the subscription patterns (regular expressions) of consumer groups. The matches are
 * cached per pattern, so groups with the same pattern share them. When a topic is created, only its name is tested
 * against the cached patterns, without going through all topics again.
 */
import { PatternError } from './pattern-error.ts';
import { TopicPattern } from './topic-pattern.ts';

export interface PatternSource {
  /** What is wrong with the pattern, as a phrase. Undefined if it is valid. */
  faultOf(pattern: string): string | undefined;
  /** The topics that the pattern selects. Empty for an invalid pattern. */
  topicsOf(pattern: string): readonly string[];
}

interface Known {
  readonly expression: TopicPattern;
  readonly topics: Set<string>;
}

/**
 * Further patterns replace those that were used least recently. Groups with a replaced pattern notice new topics later,
 * when they look at all topics again.
 */
const PATTERNS_MAX = 300;

export class TopicPatterns implements PatternSource {
  readonly #topicNames: () => Iterable<string>;
  readonly #known = new Map<string, Known | { readonly fault: string }>();
  /** Topics that were compared with the patterns since they were created. */
  readonly #compared = new Set<string>();

  constructor(topicNames: () => Iterable<string>) {
    this.#topicNames = topicNames;
  }

  faultOf(pattern: string): string | undefined {
    const found = this.#find(pattern);
    return 'fault' in found ? found.fault : undefined;
  }

  topicsOf(pattern: string): readonly string[] {
    const found = this.#find(pattern);
    return 'fault' in found ? [] : [...found.topics];
  }

  /** A topic may be new. Returns the patterns that select it and did not have it yet. */
  topicChanged(topic: string): readonly string[] {
    if (this.#known.size === 0 || this.#compared.has(topic)) return [];
    this.#compared.add(topic);
    const changed: string[] = [];
    for (const [pattern, known] of this.#known) {
      if ('fault' in known || known.topics.has(topic)) continue;
      this.#guard(pattern, () => {
        if (!known.expression.matches(topic)) return;
        known.topics.add(topic);
        changed.push(pattern);
      });
    }
    return changed;
  }

  topicDeleted(topic: string): void {
    this.#compared.delete(topic);
    for (const known of this.#known.values()) if (!('fault' in known)) known.topics.delete(topic);
  }

  #find(pattern: string): Known | { readonly fault: string } {
    const known = this.#known.get(pattern);
    this.#known.delete(pattern);
    if (known === undefined) {
      const [oldest] = this.#known.keys();
      if (this.#known.size >= PATTERNS_MAX && oldest !== undefined) this.#known.delete(oldest);
      this.#guard(pattern, () => {
        const expression = new TopicPattern(pattern);
        const topics = [...this.#topicNames()].filter((it) => expression.matches(it));
        this.#known.set(pattern, { expression, topics: new Set(topics) });
      });
    } else this.#known.set(pattern, known);
    return this.#known.get(pattern)!;
  }

  /** A pattern that turns out to be invalid selects nothing. */
  #guard(pattern: string, use: () => void): void {
    try {
      use();
    } catch (error) {
      if (!(error instanceof PatternError)) throw error;
      this.#known.set(pattern, { fault: error.message });
    }
  }
}
