using Raft.Simulation.Clients;
using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Scripting;

/// <summary>A request sent by a scenario, and its response.</summary>
internal sealed class ScenarioRequest(string name, string text, IRaftRequest request)
{
    public string Name => name;

    public string Text => text;

    public IRaftRequest Request => request;

    public object? Response { get; set; }

    /// <summary>
    /// The value in the response: the value that a read observed, or the register's value before a command.
    /// </summary>
    public long? Value { get; set; }
}

/// <summary>Sends a scenario's requests, and records the history that is checked for linearizability at the end.</summary>
internal sealed class ScenarioClient(SimulatedWorld world, CheckedGroup group, History history)
{
    private readonly List<ScenarioRequest> _requests = [];
    private readonly HashSet<(int Key, long Value)> _written = [];

    public History History => history;

    public ScenarioRequest? Last => _requests.LastOrDefault();

    public ScenarioRequest? Named(string name) => _requests.FindLast(scenarioRequest => scenarioRequest.Name == name);

    /// <summary>
    /// Writes a value, within a session if one is given. Returns false if the value is 0 or was written before, because the
    /// history could then not be checked.
    /// </summary>
    public bool Write(SimulatedServer server, string name, int key, long value, CommandSession? session = null)
    {
        if (value == 0 || !_written.Add((key, value)))
        {
            return false;
        }

        var operation = history.Call(_requests.Count + 1, OperationKind.Write, key, 0, value);
        Ask(
            server,
            name,
            new Apply(new RegisterCommand(operation.Id, OperationKind.Write, key, value, 0).ToBytes()) { Session = session },
            operation);
        return true;
    }

    public void Read(SimulatedServer server, string name, int key, ReadConsistency consistency) => Ask(
        server, name, new Read((ReadOnlyMemory<byte>)BitConverter.GetBytes(key), consistency),
        history.Call(_requests.Count + 1, OperationKind.Read, key, 0));

    /// <summary>Sends any request. Without an operation, the response is kept but not added to the history.</summary>
    /// <param name="server">The recipient.</param>
    /// <param name="name">The name by which the scenario refers to the response. It may be empty.</param>
    /// <param name="request">The request.</param>
    /// <param name="operation">The request's operation in the history.</param>
    /// <param name="times">The number of times to send the request. If it is 1, a second response is a violation.</param>
    public void Ask(SimulatedServer server, string name, IRaftRequest request, Operation? operation = null, long times = 1)
    {
        var id = operation?.Id ?? history.NextId();
        var scenarioRequest = new ScenarioRequest(name, $"{request.GetType().Name} to {server.Id}", request);
        var acknowledged = history.LastAcknowledged;
        _requests.Add(scenarioRequest);
        var address = new ClientRef(world, group.Network, $"scenario-{id}", response =>
        {
            if (scenarioRequest.Response is not null && times == 1)
            {
                history.Report(
                    $"{scenarioRequest.Text} received two responses: "
                        + $"{MessageText.Of(scenarioRequest.Response)} and {MessageText.Of(response)}");
            }

            scenarioRequest.Response = response;
            scenarioRequest.Value = ValueOf(response);
            if (operation is not null)
            {
                RecordInHistory(operation, acknowledged, response);
            }
            else if (response is DiscoveryVoteGranted vote)
            {
                group.Rules.CheckBootstrapVote(vote);
            }
        }, () => history.OnResponseSent(id));
        for (var sent = 0; sent < times; sent++)
        {
            group.Network.Request(server, request, address, incarnation => history.OnRequestArrived(id, incarnation, request));
        }
    }

    private void RecordInHistory(Operation operation, long acknowledgedBefore, object response)
    {
        switch (response)
        {
            case Applied applied:
                history.Acknowledge(operation, applied.Index, applied.Term, ValueOf(response)!.Value);
                break;
            case ReadResult result when result.Index < acknowledgedBefore:
                history.Report(
                    $"{operation} was served at index {result.Index}, but entry {acknowledgedBefore} was acknowledged before "
                        + "it was called");
                break;
            case ReadResult:
                history.Return(operation, ValueOf(response)!.Value);
                break;
            case RaftFailure { Outcome: RaftOutcome.NotDone }:
                history.Fail(operation);
                break;
        }
    }

    private static long? ValueOf(object response) => response switch
    {
        Applied { Result: { } result } => DecodeValue(result),
        ReadResult { Result: { } result } => DecodeValue(result),
        _ => null,
    };

    private static long DecodeValue(object result) =>
        BitConverter.ToInt64(result is byte[] bytes ? bytes : ((ReadOnlyMemory<byte>)result).Span);
}
