package term

import "parley/api"

// JSON fields of release 0.1 that have another name now. Commands print both; docs/reference/compatibility.md lists them.
// Each type embeds the current object and adds the old names. Where a nested object has old names, a field of the same name replaces it.

// withDeprecatedFields returns v with the old names added, or v itself if it has none.
func withDeprecatedFields(v any) any {
	switch j := v.(type) {
	case api.Message:
		return aliasedMessage{j, serviceAliases{j.ServiceName, j.FarServiceName}}
	case api.RetainedMessage:
		return struct {
			api.RetainedMessage
			serviceAliases
		}{j, serviceAliases{j.ServiceName, j.FarServiceName}}
	case api.Endpoint:
		return struct {
			api.Endpoint
			endpointAliases
		}{j, aliasEndpoint(&j)}
	case api.Dialog:
		return aliasDialog(&j)
	case api.Queue:
		return aliasQueue(&j)
	case api.QueueStatus:
		return struct {
			api.QueueStatus
			nameAlias
		}{j, nameAlias{j.Name}}
	case api.HostMonitor:
		return struct {
			api.HostMonitor
			nameAlias
		}{j, nameAlias{j.Name}}
	case api.QueueMonitor:
		return aliasMonitor(&j)
	case InspectJSON:
		return struct {
			InspectJSON
			Limits aliasedLimits `json:"limits"`
		}{j, aliasedLimits{j.Limits, j.Limits.Memory, j.Limits.Time, j.Limits.Output, j.Limits.Reply}}
	}
	return v
}

type nameAlias struct {
	Queue string `json:"name"`
}

type serviceAliases struct {
	Service    string `json:"service_name"`
	FarService string `json:"far_service_name"`
}

type aliasedMessage struct {
	api.Message
	serviceAliases
}

type aliasedLimits struct {
	api.PluginLimits
	Memory int64  `json:"memory"`
	Time   string `json:"time"`
	Output int    `json:"output"`
	Reply  int    `json:"reply"`
}

type endpointAliases struct {
	serviceAliases
	InTransmission int64 `json:"in_transmission"`
}

func aliasEndpoint(j *api.Endpoint) endpointAliases {
	return endpointAliases{serviceAliases{j.ServiceName, j.FarServiceName}, j.InTransmission}
}

func aliasDialog(j *api.Dialog) any {
	type sideAliases struct {
		endpointAliases
		Messages []api.WaitingMessage `json:"messages"`
	}
	var far any
	if side := j.FarSide; side != nil {
		far = struct {
			*api.DialogSide
			sideAliases
		}{side, sideAliases{aliasEndpoint(&side.Endpoint), side.Messages}}
	}
	return struct {
		*api.Dialog
		sideAliases
		FarSide  any `json:"far_side"`
		Attempts int `json:"attempts"`
	}{j, sideAliases{aliasEndpoint(&j.Endpoint), j.Messages}, far, j.Attempts}
}

func aliasQueue(j *api.Queue) any {
	type limit struct {
		api.FailureLimit
		At int `json:"at"`
	}
	type group struct {
		api.ParkedGroup
		DeadLetters []int64 `json:"dead_letters"`
	}
	parked := []group{}
	for _, g := range j.Parked {
		parked = append(parked, group{g, g.DeadLetters})
	}
	return struct {
		*api.Queue
		nameAlias
		Acting       limit                    `json:"acting_limit"`
		Parked       []group                  `json:"parked"`
		Transmission []api.TransmissionTarget `json:"transmission"`
	}{j, nameAlias{j.Name}, limit{j.Acting, j.Acting.At}, parked, j.Transmission}
}

func aliasMonitor(j *api.QueueMonitor) any {
	var activation any
	if j.Activation != nil {
		monitors := []any{}
		for _, m := range j.Activation.Monitors {
			monitors = append(monitors, withDeprecatedFields(m))
		}
		activation = struct {
			*api.Activation
			Monitors []any `json:"monitors"`
		}{j.Activation, monitors}
	}
	return struct {
		*api.QueueMonitor
		nameAlias
		Activation any `json:"activation"`
	}{j, nameAlias{j.Name}, activation}
}
