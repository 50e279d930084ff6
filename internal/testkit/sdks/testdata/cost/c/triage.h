// The work of the cost table in C: see ../go/triage/triage.go.
#include <stdint.h>

static uint32_t triage(const uint8_t *b, uint32_t n) {
	uint32_t hash = 2166136261u;
	int depth = 0;
	for (uint32_t i = 0; i < n; i++) {
		switch (b[i]) {
		case '{':
		case '[':
			depth++;
			break;
		case '}':
		case ']':
			depth--;
			break;
		case '"': {
			uint32_t start = ++i;
			while (i < n && b[i] != '"') i += b[i] == '\\' ? 2 : 1;
			if (depth <= 2)
				for (uint32_t j = start; j < i; j++) hash = (hash ^ b[j]) * 16777619u;
		}
		}
	}
	return hash;
}
