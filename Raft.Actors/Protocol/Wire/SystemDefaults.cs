using Akka.Event;
using Raft.Actors.Common;

namespace Raft.Actors.Protocol.Wire;

/// <summary>Adds the library's default settings and its serializer to an actor system, for servers and clients alike.</summary>
internal sealed class SystemDefaults : IExtension
{
    private SystemDefaults(ExtendedActorSystem system)
    {
        AkkaVersion.RequireSupported();
        var isValidated = system.Settings.Setup.Get<ValidatedKeys>().HasValue;
        foreach (var unknown in isValidated ? [] : ConfigurationKeys.FindUnknown(system.Settings.Config))
        {
            Logging.GetLogger(system, typeof(SystemDefaults)).Warning("{UnknownSetting}", unknown);
        }

        system.Settings.InjectTopLevelFallback(RaftSettings.DefaultConfig());
        RaftSerialization.Require(system);
    }

    /// <summary>Prepares the actor system. Idempotent.</summary>
    /// <exception cref="RaftConfigurationException">The actor system's serializers conflict with the library's.</exception>
    public static void AddTo(ActorSystem system) => system.WithExtension<SystemDefaults, Provider>();

    private sealed class Provider : ExtensionIdProvider<SystemDefaults>
    {
        public override SystemDefaults CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
