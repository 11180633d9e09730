using System.Reflection;
using System.Runtime.InteropServices;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Integrity;

/// <summary>Describes the software that this process runs: the state machine, its assembly and the .NET runtime.</summary>
internal static class ServerBuilds
{
    private static readonly string Runtime = $"{RuntimeInformation.FrameworkDescription} {RuntimeInformation.RuntimeIdentifier}";

    /// <summary>
    /// Describes a state machine's name, assembly version and runtime. For a wrapper, describes the application's state
    /// machine inside it.
    /// </summary>
    /// <param name="stateMachine">The state machine.</param>
    /// <param name="name">The value of <c>raft.state-machine.name</c>; if empty, the class name is used.</param>
    public static ServerBuild Describe(IStateMachine stateMachine, string name)
    {
        var type = ((stateMachine as IStateMachineWrapper)?.Inner ?? stateMachine).GetType();
        var version = type.Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;

        // Include the module id, which changes with the code, because many applications never raise their assembly version.
        var module = type.Module.ModuleVersionId.ToString("N")[..8];
        var build = $"{type.Assembly.GetName().Name} {version} ({module})";
        return new ServerBuild(name.Length > 0 ? name : type.Name, build, Runtime);
    }
}
