using System.Text.Json.Serialization;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Contracts;

/// <summary>The response to a successful change. Derived records add their fields after the outcome.</summary>
internal record DoneResult
{
    [JsonPropertyOrder(-1)]
    public string Outcome { get; init; } = JsonResponse.Text(RaftOutcome.Done);
}
