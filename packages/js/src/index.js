export { describePolicy, readAnchor, requireWitnesses, updateAnchor } from "./anchor.js";
export { attest, federationOf, withdraw, withdrawAll } from "./client.js";
export { digest } from "./digest.js";
export { fetchFederation } from "./federation.js";
export { fingerprint } from "./identity.js";
export { generateKey, readKey } from "./key.js";
export { verifyProof } from "./proof.js";
export { NotTrusted, trusted } from "./trusted.js";
export { find, judge, verify, verifyFolder } from "./verify.js";
