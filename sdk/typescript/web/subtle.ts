// Web Crypto. The host does the arithmetic.
import { asIO } from "./bridge";
import { bytesOf, compute, isEqual, operationError, type Params } from "./compute";
import { algorithmOf, CryptoKey, exportKey, type Given, generateKey, hashOf, importKey, integer, lengthOf, required, unlock, usagesOf } from "./keys";

export { CryptoKey };

function signatureParams(given: Given, key: CryptoKey, usage: string): Params {
  const material = unlock(key, given, usage);
  return {
    key: material,
    scheme: given.name === "HMAC" ? undefined : given.name,
    hash: given.name === "ECDSA" ? hashOf(required(given, "hash")) : key.algorithm.hash?.name,
    salt_length: given.name === "RSA-PSS" ? integer(required(given, "saltLength"), "saltLength") : undefined,
  };
}

function crypt(operation: "encrypt" | "decrypt", usage: string, algorithm: unknown, key: unknown, data: unknown): ArrayBuffer {
  const given = algorithmOf(algorithm, usage);
  const params: Params = { cipher: given.name, iv: bytesOf(required(given, "iv")), key: unlock(key, given, usage) };
  if (given.name === "AES-GCM") {
    const { additionalData, tagLength = 128 } = given;
    if (![32, 64, 96, 104, 112, 120, 128].includes(Number(tagLength))) throw operationError("tagLength must be 96, 104, 112, 120 or 128", false);
    params.tag_length = tagLength / 8;
    if (additionalData !== undefined) params.additional_data = bytesOf(additionalData);
  }
  return compute(operation, params, bytesOf(data)).buffer;
}

function derive(usage: string, algorithm: unknown, key: unknown, bits: unknown): ArrayBuffer {
  const given = algorithmOf(algorithm, usage);
  const params: Params = { hash: hashOf(required(given, "hash")), salt: bytesOf(required(given, "salt")) };
  if (given.name === "HKDF") params.info = bytesOf(required(given, "info"));
  else params.iterations = integer(required(given, "iterations"), "iterations");
  const material = unlock(key, given, usage);
  if (bits === null || bits === undefined || integer(bits, "length") % 8 !== 0) throw operationError("the length must be a multiple of 8", false);
  params.length = integer(bits, "length") / 8;
  return compute(given.name.toLowerCase(), params, material).buffer;
}

export class SubtleCrypto {
  digest(algorithm: unknown, data: unknown) {
    return asIO(() => compute("digest", { hash: hashOf(algorithm) }, bytesOf(data)).buffer);
  }

  sign(algorithm: unknown, key: CryptoKey, data: unknown) {
    return asIO(() => {
      const params = signatureParams(algorithmOf(algorithm, "sign"), key, "sign");
      return compute(params.scheme ? "sign" : "hmac", params, bytesOf(data)).buffer;
    });
  }

  verify(algorithm: unknown, key: CryptoKey, signature: unknown, data: unknown) {
    return asIO(() => {
      const params = signatureParams(algorithmOf(algorithm, "verify"), key, "verify");
      if (!params.scheme) return isEqual(compute("hmac", params, bytesOf(data)), bytesOf(signature));
      return compute("verify", { ...params, signature: bytesOf(signature) }, bytesOf(data))[0] === 1;
    });
  }

  encrypt(algorithm: unknown, key: unknown, data: unknown) {
    return asIO(() => crypt("encrypt", "encrypt", algorithm, key, data));
  }

  decrypt(algorithm: unknown, key: unknown, data: unknown) {
    return asIO(() => crypt("decrypt", "decrypt", algorithm, key, data));
  }

  deriveBits(algorithm: unknown, key: unknown, length: unknown) {
    return asIO(() => derive("deriveBits", algorithm, key, length));
  }

  deriveKey(algorithm: unknown, key: unknown, derivedAlgorithm: unknown, extractable: unknown, usages: unknown[]) {
    return asIO(() => {
      const derived = algorithmOf(derivedAlgorithm);
      return importKey("raw", derive("deriveKey", algorithm, key, lengthOf(derived)), derived, Boolean(extractable), usagesOf(usages));
    });
  }

  generateKey(algorithm: unknown, extractable: unknown, usages: unknown[]) {
    return asIO(() => generateKey(algorithmOf(algorithm), Boolean(extractable), usagesOf(usages)));
  }

  async importKey(format: string, data: unknown, algorithm: unknown, extractable: unknown, usages: unknown[]) {
    return importKey(format, data, algorithmOf(algorithm), Boolean(extractable), usagesOf(usages));
  }

  async exportKey(format: string, key: unknown) {
    return exportKey(format, key);
  }

  wrapKey(format: string, key: unknown, wrappingKey: unknown, algorithm: unknown) {
    return asIO(() => {
      const exported = exportKey(format, key);
      return crypt("encrypt", "wrapKey", algorithm, wrappingKey, format === "jwk" ? new TextEncoder().encode(JSON.stringify(exported)) : exported);
    });
  }

  unwrapKey(format: string, wrapped: unknown, unwrappingKey: unknown, algorithm: unknown, keyAlgorithm: unknown, extractable: unknown, usages: unknown[]) {
    return asIO(() => {
      const data = crypt("decrypt", "unwrapKey", algorithm, unwrappingKey, wrapped);
      return importKey(format, format === "jwk" ? JSON.parse(new TextDecoder().decode(data)) : data, algorithmOf(keyAlgorithm), Boolean(extractable), usagesOf(usages));
    });
  }

  get [Symbol.toStringTag]() {
    return "SubtleCrypto";
  }
}
