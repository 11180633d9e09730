using System.Collections.Concurrent;

namespace Raft.Hosting.Health;

/// <summary>The settings and the state of a process that the health checks of all its groups share.</summary>
internal sealed class ProcessHealth : IExtension
{
    public const string RescueReason =
        "the process is in rescue mode, so the application does not run; restart it without Raft:Rescue after the restore";

    /// <summary>Recommendations for the process's settings. They are shown with a check, but never fail it.</summary>
    public ConcurrentDictionary<HealthCheckKind, string> Advice { get; } = new();

    /// <summary>Checks that the next start would find the key that the process encrypts with; null before the start.</summary>
    public NextStartCheck? KeyFile { get; set; }

    /// <summary>Checks that the next start would find the same tokens; null if the process reads none.</summary>
    public NextStartCheck? TokenFiles { get; set; }

    public HealthLimits Limits { get; set; } = HealthLimits.Default;

    /// <summary>Whether the process has begun to stop. It is then not ready, although it still serves.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether a server counts as ready while its group does not exist yet.</summary>
    public bool IsReadyBeforeBootstrap { get; set; }

    /// <summary>Whether the process runs without its application (<c>raft.rescue</c>). It is then not ready.</summary>
    public bool IsRescue { get; set; }

    /// <summary>Why only the web server has started so far; otherwise null. The process is then not ready.</summary>
    public string? HeldStart { get; set; }

    /// <summary>Why the web server runs without the application; null if it does not.</summary>
    public string? WithoutApplication => IsRescue ? RescueReason : HeldStart;

    /// <summary>What the peers say of each group that this process's server finds new.</summary>
    public ConcurrentDictionary<string, GroupPast> Pasts { get; } = new();

    public static ProcessHealth Of(ActorSystem system) => system.WithExtension<ProcessHealth, Provider>();

    private sealed class Provider : ExtensionIdProvider<ProcessHealth>
    {
        public override ProcessHealth CreateExtension(ExtendedActorSystem system) => new();
    }
}
