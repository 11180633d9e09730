using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;

namespace Raft.Host.Telemetry;

/// <summary>
/// Buffers an actor system's most recent log lines, for operators who have no access to the process's output.
/// </summary>
internal sealed class LogTail : IExtension
{
    private const int MaxLines = 1000;

    private readonly ConcurrentQueue<string> _lines = new();

    /// <summary>The buffered lines, oldest first.</summary>
    public ImmutableArray<string> Lines => [.. _lines];

    public static LogTail Of(ActorSystem system) => system.WithExtension<LogTail, Provider>();

    public void Add(string line)
    {
        _lines.Enqueue(line);
        if (_lines.Count > MaxLines)
        {
            _lines.TryDequeue(out _);
        }
    }

    private sealed class Provider : ExtensionIdProvider<LogTail>
    {
        public override LogTail CreateExtension(ExtendedActorSystem system) => new();
    }
}
