/* transport/tls/os_cpu.h - detects the processor's AES instructions, which decide the preferred cipher.
 *
 * With those instructions, GnuTLS runs AES-128-GCM about three times as fast as ChaCha20-Poly1305. Without them, as on
 * a Raspberry Pi 4, ChaCha20-Poly1305 is the faster cipher.
 */
#ifndef GN_TRANSPORT_TLS_OS_CPU_H
#define GN_TRANSPORT_TLS_OS_CPU_H

/* Returns true if the processor has AES instructions that GnuTLS uses, or if that cannot be determined. */
bool gn_os_cpu_has_aes(void);

#endif
