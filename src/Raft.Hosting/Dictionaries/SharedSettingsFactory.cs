using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Options;

namespace Raft.Hosting.Dictionaries;

/// <summary>The factory of an options type that is bound to the configuration.</summary>
internal interface IBoundOptionsFactory
{
    /// <summary>Binds each of the type's named values, and discards it.</summary>
    void BindAll();
}

/// <summary>Replaces .NET's factory of options, and refuses a value that <see cref="RenamedSettings"/> objects to.</summary>
internal sealed class SharedSettingsFactory<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
    IEnumerable<IConfigureOptions<TOptions>> setups,
    IEnumerable<IPostConfigureOptions<TOptions>> postSetups,
    IEnumerable<IValidateOptions<TOptions>> validations,
    IEnumerable<IOptionsChangeTokenSource<TOptions>> bindings,
    RenamedSettings renamed)
    : IOptionsFactory<TOptions>, IBoundOptionsFactory
    where TOptions : class
{
    private readonly OptionsFactory<TOptions> _factory = new(setups, postSetups, validations);

    public TOptions Create(string name)
    {
        if (!bindings.Any() || !RenamedSettings.Covers(typeof(TOptions)) || SettingReads.Current is { IsProbe: true })
        {
            return _factory.Create(name);
        }

        var reads = new SettingReads();
        var options = reads.Record(() => _factory.Create(name));
        return renamed.Find(typeof(TOptions), reads) is { } problem
            ? throw new OptionsValidationException(name, typeof(TOptions), [problem])
            : options;
    }

    public void BindAll()
    {
        foreach (var binding in bindings)
        {
            new OptionsFactory<TOptions>(setups, []).Create(binding.Name ?? Options.DefaultName);
        }
    }
}
