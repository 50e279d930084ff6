// When an async generator ends, the engine answers only one of the calls that wait for it. So a generator that several loops share, as in
// multipart uploads, would hang them. This makes each call wait for the one before it.

const { then } = Promise.prototype;
const latestCalls = new WeakMap<object, Promise<unknown>>();
const prototype = Object.getPrototypeOf(async function* () {}).prototype;

for (const name of ["next", "return", "throw"]) {
  const original = prototype[name];
  prototype[name] = function (this: object, value: unknown): Promise<unknown> {
    const call = () => original.call(this, value);
    const earlier = latestCalls.get(this);
    const result = earlier ? then.call(earlier, call, call) : call();
    const forget = () => latestCalls.get(this) === result && latestCalls.delete(this);
    latestCalls.set(this, result);
    then.call(result, forget, forget);
    return result;
  };
}

export {};
