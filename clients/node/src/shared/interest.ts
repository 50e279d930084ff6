// Tracks which promises of a workflow are still awaited, so that a wait that lost a race can be closed before it takes a signal.

/** Stands for a promise. It is lost if it was awaited, and all that awaited it have settled without it or are lost themselves. */
export class Interest {
  lost = false;
  /** What it waits for now. */
  sources: Interest[] = [];
  /** Of the result of catch: what it will wait for if it is ever awaited. A catch alone has no use for a signal. */
  dormantSource: Interest | undefined;
  /** Of a step's promise, until its outcome: its command. */
  step = 0;
  onChange: (() => void) | undefined;
  #listeners = 0;

  follow(source: Interest): void {
    if (source.dormantSource) {
      source.follow(source.dormantSource);
      source.dormantSource = undefined;
    }
    this.sources.push(source);
    if (this.lost || source.lost) Interest.#count([source], this.lost ? 0 : 1);
    else source.#listeners++;
  }

  stopFollowing(): void {
    const sources = this.sources;
    this.sources = [];
    if (!this.lost) Interest.#count(sources, -1);
  }

  /** stopFollowing for sources that have settled, and so need not be told. */
  forgetSources(): void {
    this.sources.length = 0;
  }

  /** Makes it count as awaited for good. */
  keep(): void {
    Interest.#count([this], 1);
  }

  /** The earliest step that it waits for, however indirectly, or Infinity. */
  firstStep(): number {
    let first = Infinity;
    const reached = new Set<Interest>([this]);
    for (const interest of reached) {
      if (interest.step !== 0) first = Math.min(first, interest.step);
      for (const source of interest.sources) reached.add(source);
    }
    return first;
  }

  /** Changes the number of listeners of each, and passes the consequences on. It uses no recursion, because a recursive workflow makes long chains. */
  static #count(affected: Interest[], firstChange: number): void {
    let change = firstChange;
    for (let interest = affected.pop(); interest; interest = affected.pop()) {
      interest.#listeners += change;
      const lost = interest.#listeners === 0;
      if (lost === interest.lost) continue;
      interest.lost = lost;
      interest.onChange?.();
      change = lost ? -1 : 1;
      for (let i = 0; i < interest.sources.length; i++) affected.push(interest.sources[i] as Interest);
    }
  }
}
