// Chooses the build of esbuild. Both give the same bytes, but confine.cjs can confine only the slower one.

export const isUntrusted = process.env.PARLEY_CONFINEMENT !== undefined;

/** @type {Pick<typeof import("esbuild"), "build" | "transform">} */
export const { build, transform } = await import(isUntrusted ? "esbuild-wasm" : "esbuild");
